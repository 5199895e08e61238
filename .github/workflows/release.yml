# Builds the files of a release from a tag, and attaches them to a draft that a maintainer publishes.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  full:
    uses: ./.github/workflows/stages.yml
    with:
      scope: full

  build:
    name: ${{ matrix.architecture }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      image: rust:1-bookworm
      options: --privileged --init
    strategy:
      matrix:
        include:
          - { architecture: x86_64, runner: ubuntu-24.04 }
          - { architecture: aarch64, runner: ubuntu-24.04-arm }
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - name: Compare the tag with the versions of program and chart
        run: |
          version=${GITHUB_REF_NAME#v}
          set -x
          grep -Fx "version = \"$version\"" Cargo.toml
          grep -Fx "version: $version" deploy/helm/trine/Chart.yaml
          grep -Fx "appVersion: $version" deploy/helm/trine/Chart.yaml
      - uses: ./.github/actions/setup
      - run: rustup component add --toolchain stable llvm-tools
      # Runs `cargo xtask dist --pgo all`, then installs and starts the results.
      - run: PGO=yes .ci/run full packages
      # The job `full` tests another binary, and no second training gives the same one.
      - name: Run SDKs against the binary of the release
        run: TRINE_BIN=$(realpath target/dist/trine-*-linux/trine) tests/conformance/run --auth on --nodes 3 go java2
      - run: |
          mkdir release
          find target/dist -maxdepth 1 -type f -exec cp -t release {} +
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.architecture }}
          path: release
          if-no-files-found: error

  desktop:
    uses: ./.github/workflows/desktop.yml
    with:
      release: true

  # The only job that may write. It runs no code of the repository or its dependencies.
  draft:
    needs: [full, build, desktop]
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: built
      - name: Collect the files under one list of checksums
        run: |
          mkdir release
          for folder in built/*; do (cd "$folder" && sha256sum --check SHA256SUMS); done
          for file in built/*/trine*; do
            # Packages of a prerelease have a tilde in their names, which GitHub would replace.
            cp "$file" "release/$(basename "$file" | tr '~' '-')"
          done
          cd release
          sha256sum trine* >SHA256SUMS
      - name: Create the draft
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          tag=$GITHUB_REF_NAME
          options=(--draft --verify-tag --title "Trine ${tag#v}")
          if [[ $tag == *-* ]]; then options+=(--prerelease); fi
          notes="See the [changelog]($GITHUB_SERVER_URL/$GH_REPO/blob/$tag/CHANGELOG.md)."
          gh release create "$tag" "${options[@]}" --notes "$notes" release/*
