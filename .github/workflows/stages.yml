# Runs the stages of `.ci/run`, except `kubernetes`. The script itself lists the jobs, so a new stage cannot be left out.
name: Stages

on:
  workflow_call:
    inputs:
      scope:
        description: Empty, or `full`
        type: string
        default: ""
      first-seed:
        description: First seed of the random stages; empty for the fixed one
        type: string
        default: ""

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v5
      - id: list
        run: echo "jobs=$(.ci/run ${{ inputs.scope }} --jobs)" >>"$GITHUB_OUTPUT"

  check:
    name: ${{ matrix.stages }}
    needs: list
    runs-on: ubuntu-latest
    timeout-minutes: 240
    container:
      # The stages install Debian's packages, and create network namespaces.
      image: rust:1-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        stages: ${{ fromJSON(needs.list.outputs.jobs) }}
    steps:
      - uses: actions/checkout@v5
        with:
          # The stage `compat` builds the previous release.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/setup
      - run: FIRST_SEED=${{ inputs.first-seed }} .ci/run ${{ inputs.scope }} ${{ matrix.stages }}
