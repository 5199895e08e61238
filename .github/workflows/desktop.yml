# Builds an archive on real macOS and Windows, and runs the smoke test with the binary from that archive.
name: Desktop

on:
  workflow_call:
    inputs:
      release:
        description: Build with the release profile, and upload the archives
        type: boolean
        default: false

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  smoke:
    name: ${{ matrix.platform }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        include:
          - { platform: aarch64-macos, runner: macos-latest, binary: trine }
          - { platform: x86_64-windows, runner: windows-latest, binary: trine.exe }
    env:
      BINARY: target/${{ inputs.release && 'release' || 'debug' }}/${{ matrix.binary }}
      CARGO_INCREMENTAL: 0
      # Users then need no Visual C++ runtime.
      CARGO_TARGET_X86_64_PC_WINDOWS_MSVC_RUSTFLAGS: -C target-feature=+crt-static
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.11"
      - run: python -m pip install --requirement tests/platforms/requirements.txt
      - run: cargo build --locked --profile ${{ inputs.release && 'release' || 'dev' }}
      - name: Pack the archive, and test its binary
        run: |
          unpacked=$(python .ci/desktop-archive "$BINARY" ${{ matrix.platform }} target/dist)
          TRINE_BIN=$unpacked python tests/platforms/smoke.py
      - if: runner.os == 'macOS'
        run: cargo test --locked --workspace
      - if: inputs.release
        uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.platform }}
          path: |
            target/dist/trine-*
            target/dist/SHA256SUMS
          if-no-files-found: error
