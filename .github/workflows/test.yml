name: Test

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:
  workflow_call:
    inputs:
      full:
        type: boolean

permissions:
  contents: read

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: npm run check
      - if: ${{ !cancelled() && github.event_name == 'schedule' }} # also after a failed check
        run: npm audit

  # These runners have no Linux engine, so they test the client without a cluster.
  client:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # npm clones this checkout
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: git switch -c under-test
      - run: npm install -g "git+$(node -p 'url.pathToFileURL(process.cwd()).href')#under-test"
      - run: shoal --version
      - run: npm ci
      - run: npx mocha dist/test/system/cli/linux-view.test.js
      - run: node scripts/package/build.js --format deb --compression none
      - run: npm install -g "./$(npm pack --silent)"
      - run: shoal deploy --help

  # The gate for each change; all tests at night, on demand and for a release.
  list-shards:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      shards: ${{ steps.list.outputs.shards }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: bash scripts/setup
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: node dist/test/runner/main.js test --gate --matrix >>dist/shards.json
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch' || inputs.full
        run: node dist/test/runner/main.js full --matrix >>dist/shards.json
      - id: list
        run: echo "shards=$(jq --compact-output --slurp add dist/shards.json)" >>"$GITHUB_OUTPUT"

  shard:
    name: ${{ matrix.suite }} (${{ matrix.shard }})
    needs: list-shards
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list-shards.outputs.shards) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      SHARD: ${{ matrix.shard }}
    container:
      image: node:26-bookworm # the tests install Debian 12's packages
      # Labs create namespaces and cgroups, and their engines cannot keep images on the container's own overlay file system.
      options: --privileged --init --cgroupns=host --volume /tmp --volume /var/cache/shoal --volume /lib/modules:/lib/modules:ro --shm-size=1g
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the upgrade tests build releases from the history
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - if: matrix.suite == 'gate'
        run: bash .ci/run "$SHARD"
      - if: matrix.suite == 'full'
        run: npm run test:full -- "$SHARD"

  simulate:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: bash scripts/setup
      - run: npm run simulate -- all --minutes 60

  soak:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    container: # as for the shards
      image: node:26-bookworm
      options: --privileged --init --cgroupns=host --volume /tmp --volume /lib/modules:/lib/modules:ro
    steps:
      - uses: actions/checkout@v6
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: bash scripts/setup
      - run: PATH="$(node scripts/shipped-node.js):$PATH" npm run soak -- --minutes 120 --seed "$GITHUB_RUN_NUMBER"
      - if: always()
        uses: actions/upload-artifact@v6
        with:
          name: soak-results
          path: soak-results
