# All checks are stages of `.ci/run`, so each job can be repeated on your own machine.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    name: ${{ matrix.stages }}
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # The stages install Debian's packages, and create network namespaces.
      image: rust:1-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        include:
          - stages: fmt scripts clippy crates lock
          - stages: test engines
          - stages: console manual
            needs-binary: true
          - stages: conformance cache apps tables
            needs-binary: true
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      - if: matrix.needs-binary
        run: cargo build --profile test -p trine
      - run: .ci/run ${{ matrix.stages }}
