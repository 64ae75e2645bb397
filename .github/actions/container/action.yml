name: Prepare the container
description: Adds what xtask needs in Rust's image and does not install itself.

runs:
  using: composite
  steps:
    # The checkout belongs to the runner's user, and the steps run as root.
    - shell: bash
      run: git config --system --add safe.directory '*'
    # The image sets no locale, so Java would read its arguments as ASCII.
    - shell: bash
      run: echo LANG=C.UTF-8 >> "$GITHUB_ENV"
    # The oldest that the npm package supports. Debian's is older, and cannot run the manual's samples.
    - uses: actions/setup-node@v7
      with:
        node-version: 20
    - uses: mamba-org/setup-micromamba@v3
