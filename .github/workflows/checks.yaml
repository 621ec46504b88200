# Checks of each change: the same make targets that developers run.
name: checks
on:
  push:
    branches: [main]
  pull_request:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  verify:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make verify
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make test XMPP_TEST_SIZE=full
  # The Kubernetes tests are in e2e.yaml.
  third-party:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The tests need Debian's packages, and root for namespaces.
    container:
      image: rust:1.100.1-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the previous release is built from its commit
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - run: scripts/setup/debian base interop
      - run: XMPP_CACHE=$HOME/.cache/xmpp-cluster scripts/test/run external system
  monitoring:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: sudo scripts/setup/debian monitoring
      - run: make monitoring
