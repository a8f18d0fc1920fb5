# The library uses internals of ioredis, which any release may change. Users get new releases regardless of our lock file,
# so this workflow runs the specs against them before a user has to report the breakage.
name: Newest ioredis

on:
  schedule:
    - cron: '17 4 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 24
          cache: npm
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends redis-server
      - run: npm ci
      # Some development dependencies name a range of ioredis as their peer, which must not hold back a new major version.
      - run: npm install --no-save --force ioredis@latest
      - run: node --print '"ioredis " + require("ioredis/package.json").version'
      - run: npm test
      - run: npm run test:slow
