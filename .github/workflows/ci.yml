name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      command:
        type: string
        default: .ci/run
      timeout-minutes:
        type: number
        default: 60

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        # Naming the shell turns on pipefail.
        shell: bash
        run: |
          jobs=$(${{ inputs.command || '.ci/run' }} --list | jq -Rnc '[inputs]')
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  ci:
    name: ${{ matrix.job }}
    needs: list
    strategy:
      fail-fast: false
      matrix:
        job: ${{ fromJSON(needs.list.outputs.jobs) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ inputs.timeout-minutes || 60 }}
    # .ci/run installs Debian's packages as root, and its power-loss job mounts loop devices.
    container:
      image: node:26-bookworm
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      # The checkout belongs to the runner's user. Some tests clone it.
      - run: git config --system --add safe.directory '*'
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - uses: actions/cache@v5
        with:
          path: .releases
          # Jobs build different releases, and a key is saved only once.
          key: releases-${{ matrix.job }}-${{ hashFiles('test/upgrade/releases.json') }}
      - run: ${{ inputs.command || '.ci/run' }} ${{ matrix.job }}

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v7
        with:
          node-version: 26
          package-manager-cache: false
      # This also builds dist/.
      - run: npm ci
      - name: Start a member, write and read a key, and stop it
        timeout-minutes: 3
        env:
          URL: http://127.0.0.1:2379
        # In macOS's Bash 3.2, a failed [[ ]] does not stop the script, but a failed test does.
        run: |
          node dist/main.js --data-dir "$RUNNER_TEMP/data" --listen-client-urls "$URL" --advertise-client-urls "$URL" &
          member=$!
          trap 'kill "$member"' EXIT
          node dist/main.js put greeting hello --endpoints "$URL" --dial-timeout 30s --command-timeout 30s
          value=$(node dist/main.js get greeting --print-value-only --endpoints "$URL")
          test "$value" = hello
          trap - EXIT
          kill "$member"
          wait "$member"
      - run: npm test

  image:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker build -f deploy/Dockerfile -t metastore .
      - run: scripts/check-image.sh metastore
