# The tests that take too long for each change. Those on Kubernetes are in e2e.yaml.
name: slow
on:
  schedule:
    - cron: "17 2 * * 1,4"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  interop:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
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
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
      - run: |
          micromamba create --yes --prefix /opt/traefik --channel conda-forge 'traefik=3'
          ln -s /opt/traefik/bin/traefik /usr/local/bin
      - run: make interop-slow
  benchmarks:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: make test-bench
  install:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # Cargo cannot clone a shallow repository
      - uses: ./.github/actions/languages
      - run: cargo install --locked --git "file://$PWD" xmpp-cluster
      - run: for program in xmpp-node xmpp pki callbridge; do "$program" --version; done
  seeds:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    container:
      image: rust:1.100.1-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        include:
          - { count: 50, filter: "" }
          # One seed of these tests is a single cheap case.
          - { count: 1000, filter: "^xmpp-generator::|::simulation_keeps_" }
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - run: git config --global --add safe.directory "$PWD"
      - run: make seeds ARGS=${{ matrix.count }}
        env:
          XMPP_TEST_FILTER: ${{ matrix.filter }}
