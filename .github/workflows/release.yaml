# For a tag such as v0.2.0: everything that `make packages` makes, as a draft of a release, and the images in GitHub's registry.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
  packages: write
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
          sudo apt-get update && sudo apt-get install -y --no-install-recommends gcc-aarch64-linux-gnu libc6-dev-arm64-cross skopeo
          rustup target add aarch64-unknown-linux-gnu
      - name: Registry
        run: echo "XMPP_REGISTRY=ghcr.io/${GITHUB_REPOSITORY_OWNER,,}" >>"$GITHUB_ENV"
      - run: make packages
      - name: Images
        env:
          GITHUB_TOKEN: ${{ github.token }}
        run: |
          skopeo login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GITHUB_TOKEN"
          version=${GITHUB_REF_NAME#v}
          for image in xmpp-node xmpp-operator; do
            skopeo copy --all "oci-archive:target/packages/$image-$version.oci.tar" "docker://$XMPP_REGISTRY/$image:$version"
          done
      - name: Draft of the release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          awk '/^## / { releases++; next } releases == 1' CHANGELOG.md >target/notes.md
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes-file target/notes.md target/packages/*
