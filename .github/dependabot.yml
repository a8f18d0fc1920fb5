version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /extras]
    schedule:
      interval: weekly
    # Users keep the freedom to choose any version in a range that already includes the update. The range of ioredis ends
    # after the last tested minor version, so the next one gets a pull request of its own, which raises that limit.
    versioning-strategy: increase-if-necessary
    groups:
      development:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # The types must describe the oldest Node.js that the package supports.
      - dependency-name: '@types/node'
        update-types: [version-update:semver-major]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']
