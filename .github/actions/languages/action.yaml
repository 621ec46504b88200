name: languages
description: Installs the versions of Python, Node.js and Java that scripts and tests need. rustup reads rust-toolchain.toml by itself.
runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - uses: actions/setup-node@v6
      with:
        node-version: 26
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
