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
      - run: cargo xtask npm
      - run: cargo xtask crates
      - name: Collect the artefacts
        run: |
          mkdir target/artefacts
          /opt/tools/bin/helm package deploy/helm/otterkeeper --destination target/artefacts/chart
          cd target/artefacts
          cp ../npm/*.tgz ../package/*.crate .
          tar -czf page.tar.gz -C ../www .
          sha256sum -- *.* chart/* > SHA256SUMS
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: target/artefacts

  server:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    # A newer system could make the server need a newer glibc.
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: git config --global --add safe.directory "$PWD"
      - run: cargo xtask dist
      - run: sha256sum -- *.tar.gz *.deb > SHA256SUMS
        working-directory: target/dist
      - uses: actions/upload-artifact@v4
        with:
          name: server-${{ runner.arch }}
          path: |
            target/dist/*.tar.gz
            target/dist/*.deb
            target/dist/SHA256SUMS

  image:
    needs: test
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: docker build -t "otterkeeper:${GITHUB_REF_NAME#v}" -f deploy/Dockerfile .
      - name: Start the image, and read back a write
        run: |
          docker run --detach --name trial --env OTTERKEEPER_ADMIN_TOKEN="$(openssl rand -hex 24)" \
            "otterkeeper:${GITHUB_REF_NAME#v}"
          trap 'docker logs trial' EXIT
          timeout 60 sh -c 'until docker exec trial otterkeeper cluster status; do sleep 1; done'
          docker exec trial otterkeeper create /otter kelp
          test "$(docker exec trial otterkeeper get /otter)" = kelp
      - run: docker save -o image.tar otterkeeper
      - uses: actions/upload-artifact@v4
        with:
          name: image-${{ runner.arch }}
          path: image.tar
