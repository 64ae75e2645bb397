name: Cache
description: Keeps downloaded and compiled dependencies, the test runner, and the server of the last release.

inputs:
  key:
    description: Distinguishes jobs that build different things.
    default: ci

runs:
  using: composite
  steps:
    - id: rust
      shell: bash
      run: |
        echo "home=${CARGO_HOME:-$HOME/.cargo}" >> "$GITHUB_OUTPUT"
        echo "version=$(rustc --version | cut -d' ' -f2)" >> "$GITHUB_OUTPUT"
    - uses: actions/cache@v5
      with:
        key: ${{ runner.os }}-${{ inputs.key }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}
        # Since Cargo 1.100, `build` also holds what was in `.fingerprint` and `deps`.
        path: |
          ${{ steps.rust.outputs.home }}/registry
          target/*/.fingerprint
          target/*/build
          target/*/deps
          target/tools/nextest
          target/wasm
          target/released/otterkeeper-*
