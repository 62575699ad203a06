# Every change must pass lint and tests.
name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# Unlike the default shell, this one fails if any command of a pipe fails.
defaults:
  run:
    shell: bash

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  lint:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm run lint

  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4, 5, 6]
    env:
      # The job `root` runs the tests that need these.
      KABUKI_MAY_SKIP: needs root|/dev/fuse|NO CGROUP
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm install --global npm@latest
      - run: npm test -- test --shard ${{ matrix.shard }}/6

  root:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: sudo -E env "PATH=$PATH" npm test -- --root

  dashboard:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm run test:long -- dashboard --shard ${{ matrix.shard }}/4

  # Tests that need Linux skip themselves. Windows checks out with core.autocrlf, and npm runs its scripts in cmd.exe.
  desktop:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [windows-latest, macos-latest]
        shard: [1, 2, 3, 4, 5, 6]
    # Git's bash would put Unix tools on the PATH, which a Windows user does not have.
    defaults:
      run:
        shell: pwsh
    env:
      # The Linux jobs run the tests that need these.
      KABUKI_MAY_SKIP: ETCD|PROMETHEUS|^needs zsh$
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - uses: azure/setup-kubectl@v4
        with:
          version: v1.34.3
      - uses: azure/setup-helm@v4
        with:
          version: v4.0.0
      - run: npm ci
      - run: npm start -- --ephemeral -- kubectl get nodes
        if: matrix.shard == 1
        shell: bash
      - run: npm run lint
        if: matrix.shard == 1
      - run: npm test -- test --shard ${{ matrix.shard }}/6
