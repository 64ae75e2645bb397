name: Cache
description: Keeps downloaded and compiled dependencies, and the servers of earlier releases.

inputs:
  key:
    description: Distinguishes the jobs of a matrix.
    default: ci

runs:
  using: composite
  steps:
    - id: rust
      shell: bash
      run: |
        echo "home=${CARGO_HOME:-$HOME/.cargo}" >> "$GITHUB_OUTPUT"
        echo "version=$(rustc --version | cut -d' ' -f2)" >> "$GITHUB_OUTPUT"
    - uses: actions/cache@v4
      with:
        key: ${{ runner.os }}-${{ inputs.key }}-${{ steps.rust.outputs.version }}-${{ hashFiles('Cargo.lock', 'Cargo.toml') }}
        path: |
          ${{ steps.rust.outputs.home }}/registry
          target/*/.fingerprint
          target/*/build
          target/*/deps
          target/wasm
          target/released/otterkeeper-*
