name: Set up
description: Installs the toolchains that `.ci/run` expects, in a Debian container with rustup.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        rustup toolchain install stable --profile minimal --component clippy,rustfmt
        .ci/install-packages python3-venv python3-dev openjdk-17-jdk-headless maven
    - uses: actions/setup-go@v6
      with:
        go-version: stable
        cache: false
    - uses: actions/setup-node@v5
      with:
        node-version: 20
    - uses: mamba-org/setup-micromamba@v2
      with:
        init-shell: none
