# All checks on Linux are stages of `.ci/run`, so each job can be repeated on your own machine.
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
    uses: ./.github/workflows/stages.yml

  desktop:
    uses: ./.github/workflows/desktop.yml
