name: Bug report
description: Something does not work as the manual says.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: >-
        If two processes held the same lock, or a secret appeared in a log, please
        [report it privately](https://github.com/pip-services4/pip-services4-redlock-node/security/advisories/new).
  - type: textarea
    id: what-happened
    attributes:
      label: What happened, and what did you expect?
      description: Include the error's code and message, and the library's warnings from the same time.
    validations:
      required: true
  - type: textarea
    id: reproduction
    attributes:
      label: How can we reproduce it?
      description: A short program is best. Include the options of your `RedisLock`, without passwords.
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: Output of `redlock status --json`
      description: >-
        Run `npx --no-install redlock status --json` in your project, with the same masters and options as your service. The
        output contains the masters' addresses, which you may replace. If most of your masters have just lost their data, read
        [the runbook](https://github.com/pip-services4/pip-services4-redlock-node/blob/main/docs/on-call.md) first.
      render: json
  - type: input
    id: versions
    attributes:
      label: Versions
      description: The versions of this package, of `ioredis`, and of Node.js, Bun or Deno.
    validations:
      required: true
  - type: input
    id: deployment
    attributes:
      label: Servers
      description: The product or hosted service, its version, and whether you use independent masters, Sentinel or Cluster.
      placeholder: Three independent masters, Valkey 8.1
    validations:
      required: true
