# The stories of tests/k8s and `make cluster`: on kind for each change; each week with the slow stories, and on our own cluster too.
name: e2e
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * 0"
  workflow_dispatch:
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  stories:
    strategy:
      fail-fast: false
      matrix:
        bed: ${{ fromJSON((github.event_name == 'push' || github.event_name == 'pull_request') && '["kind"]' || '["kind", "own"]') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    env:
      XMPP_K8S_BED: ${{ matrix.bed }}
      STORIES: ${{ (github.event_name == 'push' || github.event_name == 'pull_request') && 'e2e' || 'e2e-all' }}
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # stories upgrade the previous release, which is built from its commit
      - uses: ./.github/actions/languages
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-version: 2.3.2-0
          init-shell: none
      - if: matrix.bed == 'kind'
        name: Install the pinned kind, kubectl and Helm
        run: |
          . tests/k8s/settings.sh
          sudo scripts/setup/debian kubernetes
          GOBIN=$RUNNER_TEMP/bin go install "sigs.k8s.io/kind@v$KIND"
          echo "$RUNNER_TEMP/bin" >>"$GITHUB_PATH"
          tests/k8s/build >>"$GITHUB_PATH"
      - if: matrix.bed == 'kind'
        run: make "$STORIES" cluster cluster-down
      - if: matrix.bed == 'own'
        run: |
          sudo iptables --policy FORWARD ACCEPT # Docker's policy would drop the packets between the Nodes
          sudo --preserve-env env "PATH=$PATH" "HOME=$HOME" make "$STORIES" cluster cluster-down
