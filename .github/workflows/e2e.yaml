# The stories of tests/k8s on a cluster of kind, whose programs are on GitHub's machines already.
name: e2e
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
  kind:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # stories upgrade the members of an earlier release, which is built from its commit
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends busybox-static haproxy
      - run: make e2e
        env:
          XMPP_K8S_BED: kind
