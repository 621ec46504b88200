# For a tag such as v0.2.0: everything that `make packages` makes, as a draft of a release, and the images and the chart in GitHub's
# registry, all signed. The path of this file is part of the identity that users verify.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/languages
      - name: The tag is the version that the programs tell
        run: test "${GITHUB_REF_NAME#v}" = "$(sed -n 's/^version = "\(.*\)"/\1/p' Cargo.toml)"
      - name: Tools for ARM
        run: |
          sudo apt-get update && sudo apt-get install -y --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross
          rustup target add aarch64-unknown-linux-gnu
      - name: Registry
        run: echo "XMPP_REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
      - run: make packages
      - uses: actions/upload-artifact@v7
        with:
          name: packages
          path: target/packages
          if-no-files-found: error
          retention-days: 7
  # A job of its own, because the build runs code of dependencies, which must not be able to sign or push.
  publish:
    needs: packages
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write # the draft
      packages: write # the registry
      id-token: write # the certificate from Sigstore
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v8
        with:
          name: packages
          path: target/packages
      - uses: sigstore/cosign-installer@v4.1.2
        with:
          cosign-release: v3.0.4 # as in tests/system/setup/test_signatures.py
      - run: sudo apt-get update && sudo apt-get install -y --no-install-recommends skopeo
      - name: The packages are from the commit of the tag
        run: test "$(cat target/packages/COMMIT)" = "$(git rev-parse HEAD)"
      - name: Push and sign
        env:
          GITHUB_TOKEN: ${{ github.token }}
          XMPP_SOURCE: ${{ github.server_url }}/${{ github.repository }}
          XMPP_BUILDER: ${{ github.server_url }}/${{ github.workflow_ref }}
        run: |
          cosign login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GITHUB_TOKEN"
          scripts/package/publish target/packages
      - name: Draft of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { releases++; next } releases == 1' CHANGELOG.md >target/notes.md
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file target/notes.md target/packages/*
