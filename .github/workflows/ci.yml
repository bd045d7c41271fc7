name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * *"
  workflow_call:
    inputs:
      full:
        description: Runs every step, and not only the gate.
        type: boolean
        default: false

permissions:
  contents: read

jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: ${{ (github.event_name == 'schedule' || inputs.full) && 300 || 60 }}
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
      - run: .ci/run ${{ (github.event_name == 'schedule' || inputs.full) && '--full' || '' }}

  search:
    if: github.event_name == 'schedule'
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
