# Runs the stages of .ci/run side by side.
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
  stage:
    name: ${{ matrix.stage }} ${{ matrix.shard }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: node:20-bookworm
      # Tests mount loop devices and make network namespaces. Killed orphans need an init process that reaps them.
      options: --privileged --init --volume /dev:/dev
    strategy:
      fail-fast: false
      matrix:
        stage: [lint, unit, node-24, python, drills, simulation]
        include:
          - { stage: deep, shard: 1/3 }
          - { stage: deep, shard: 2/3 }
          - { stage: deep, shard: 3/3 }
    steps:
      - uses: actions/checkout@v5
        with:
          # The upgrade tests build earlier releases from the history.
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      # Git refuses a checkout that belongs to another user.
      - run: chown -R root:root .
      - run: .ci/run ${{ matrix.stage }}
        env:
          DEEP_SHARD: ${{ matrix.shard }}
