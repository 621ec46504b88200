# Checks Cargo.lock against the RustSec database. Advisories appear without a commit, so this runs every day.
name: advisories
on:
  schedule:
    - cron: "43 5 * * *"
  pull_request:
    paths: [Cargo.lock, deny.toml]
  workflow_dispatch:
permissions:
  contents: read
jobs:
  advisories:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - run: make verify ARGS=advisories
