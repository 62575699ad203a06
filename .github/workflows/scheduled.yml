# The checks that are too slow for every change: test:long, conformance, the comparison with upstream, a seed search and coverage.
name: scheduled

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

# Unlike the default shell, this one fails if any command of a pipe fails.
defaults:
  run:
    shell: bash

jobs:
  parts:
    runs-on: ubuntu-24.04
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm run build
      - id: list
        run: |
          names="$(node dist/test/support/release/long-tests.js --parts)"
          echo "names=$names" >> "$GITHUB_OUTPUT"

  long:
    needs: parts
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    env:
      # The lab's real nodes need cgroup v1, which hosted runners do not have.
      KABUKI_MAY_SKIP: cgroup v1
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
        with:
          upstream: true
      # Ubuntu has no package firefox-esr, so the tests use the Firefox of the hosted runner.
      - run: |
          sudo apt-get install -y --no-install-recommends wine wine64 procps lsof \
            qemu-system-x86 mmdebstrap debian-archive-keyring e2fsprogs
          dirname "$MAMBA_EXE" >> "$GITHUB_PATH"
      - run: sudo -E env "PATH=$PATH" npm run test:long -- ${{ matrix.part }}

  upstream:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        minor: ["1.34", "1.35", "1.36", "1.37"]
        check: [conformance]
        include:
          - { minor: "1.34", check: compare }
          - { minor: "1.37", check: compare }
          - { minor: "1.34", check: faults }
    env:
      KABUKI_KUBERNETES_VERSION: ${{ matrix.minor }}
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - name: Download upstream's programs
        run: |
          release="https://dl.k8s.io/release/$(curl -fsSL https://dl.k8s.io/release/stable-${{ matrix.minor }}.txt)"
          for archive in test server; do
            curl -fsSL "$release/kubernetes-$archive-linux-amd64.tar.gz" | tar xz -C "$RUNNER_TEMP"
          done
          echo "$RUNNER_TEMP/kubernetes/server/bin" >> "$GITHUB_PATH"
          sudo apt-get install -y --no-install-recommends etcd-server
      - if: matrix.check == 'conformance'
        run: sudo -E env "PATH=$PATH" npm run conformance -- "$RUNNER_TEMP/kubernetes/test/bin/e2e.test"
      - if: matrix.check == 'compare'
        run: npm run compare -- --seed ${{ github.run_number }}
      - if: matrix.check == 'faults'
        run: npm run compare -- faults --recorded

  search:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm run search -- --seeds 4000 --twice 400

  all-plans:
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: npm run build
      - run: sudo -E env "PATH=$PATH" KABUKI_LONG=1 "PLANS=*" TAP_TIMEOUT=0 node dist/test/e2e/planted-bugs-are-found.slow.test.js

  coverage:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v4
      - uses: ./.github/actions/setup
      - run: sudo -E env "PATH=$PATH" npm run coverage
      - uses: actions/upload-artifact@v4
        with:
          name: coverage
          path: dist/coverage
