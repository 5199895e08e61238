# Looks for problems that no commit announces: failures with fresh seeds, and new security advisories.
name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  fresh-seeds:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      image: rust:1-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        stage: [test, seeds, paxos, zab, fuzz]
    steps:
      - uses: actions/checkout@v5
      - uses: ./.github/actions/setup
      # Its first line of output is the command that repeats the search.
      - run: .ci/search ${{ matrix.stage }}

  advisories:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - run: .ci/run advisories
