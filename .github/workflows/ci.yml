name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
    - cron: "17 6 * * 0" # the weekly run
  workflow_call:
    inputs:
      full:
        description: Runs all that a release needs, and not only the gate.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON((github.event_name == 'schedule' || inputs.full) && '[1, 2, 3, 4, 5, 6]' || '[1]') }}
    env:
      RUN: ${{ inputs.full && '--full' || github.event.schedule == '17 6 * * 0' && '--weekly' || github.event_name == 'schedule' && '--nightly' || '' }}
    # The script installs its other tools from Debian's packages, as root.
    container:
      image: node:26-bookworm
      # The step `chaos` gives each broker a network namespace, which Docker refuses by default.
      options: --init --shm-size 1g --privileged
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          cache: false
      # Debian's releases of these are too old.
      - uses: mamba-org/setup-micromamba@v3
        with:
          environment-name: tools
          create-args: gcc=16 maven openjdk=25 python=3.15
      - run: echo "$MAMBA_ROOT_PREFIX/envs/tools/bin" >> "$GITHUB_PATH"
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: npm install --global npm@11.21.3
      - run: .ci/run $RUN --shard ${{ matrix.shard }}/${{ strategy.job-total }}

  search:
    if: github.event.schedule == '17 3 * * *'
    runs-on: ubuntu-latest
    timeout-minutes: 80
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run verify -- sim --minutes 60 --jobs 2

  laptops:
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    defaults:
      run:
        working-directory: Zoë clone
    steps:
      - uses: actions/checkout@v7
        with:
          path: Zoë clone
          fetch-depth: 0
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm run demo
      - run: node scripts/verify.mjs tour
      - run: npm run pack
      - run: npm test
