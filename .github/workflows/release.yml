# Builds the artefacts of a tag. It publishes nothing.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/long.yml

  packages:
    needs: test
    runs-on: ubuntu-24.04
    # The packages need a glibc at least as new as this image's.
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
      - run: git config --global --add safe.directory "$PWD"
      - name: Check that the tag is the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml
      - run: micromamba create -y -p /opt/tools -c conda-forge cargo-deny=0.19 kubernetes-helm=4.2
      - run: /opt/tools/bin/cargo-deny check advisories
      - run: cargo xtask dist
      - run: cargo xtask npm
      - run: cargo xtask crates
      - name: Collect the artefacts
        run: |
          mkdir target/artefacts
          /opt/tools/bin/helm package deploy/helm/otterkeeper --destination target/artefacts/chart
          cd target/artefacts
          cp ../dist/*.tar.gz ../dist/*.deb ../npm/*.tgz ../package/*.crate .
          tar -czf page.tar.gz -C ../www .
          sha256sum -- *.* chart/* > SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/artefacts

  image:
    needs: test
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: docker build -t "otterkeeper:${GITHUB_REF_NAME#v}" -f deploy/Dockerfile .
      - run: docker save -o image.tar otterkeeper
      - uses: actions/upload-artifact@v4
        with:
          name: image
          path: image.tar
