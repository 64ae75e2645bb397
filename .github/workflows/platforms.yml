# Checks the README's promise of macOS and of newer compilers. No release waits for these jobs.
name: Platforms

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  # A new compiler can break the build without a push.
  schedule:
    - cron: "47 2 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        include:
          - { runner: macos-15, rust: "1.95" }
          - { runner: ubuntu-24.04, rust: stable }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    env:
      RUSTUP_TOOLCHAIN: ${{ matrix.rust }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - run: rustup toolchain install "$RUSTUP_TOOLCHAIN" --profile minimal --no-self-update
      - uses: ./.github/actions/cache
        with:
          key: platforms
      # Not through xtask, so that the tests have to build and find the server themselves.
      - run: cargo test --locked --no-fail-fast
      - if: matrix.rust == 'stable'
        run: cargo xtask play --check --no-open
