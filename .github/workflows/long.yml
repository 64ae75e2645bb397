# The suites that are too slow for every commit. With CI, they cover `cargo xtask test long`.
name: Long

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  test:
    strategy:
      fail-fast: false
      matrix:
        suite: [long-only, swap, kubernetes]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: rust:1.95-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v7
        with:
          # Earlier releases are built from the history.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/container
      - uses: ./.github/actions/cache
        with:
          key: ${{ matrix.suite }}
      - run: cargo xtask test ${{ matrix.suite }}
