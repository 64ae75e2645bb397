# Tests a tag, then builds its artefacts and publishes the site. It publishes no artefact.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  version:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tag is the version
        run: grep -Fx "version = \"${GITHUB_REF_NAME#v}\"" Cargo.toml

  test:
    needs: version
    uses: ./.github/workflows/long.yml

  pages:
    needs: test
    permissions:
      contents: write
      pages: write
      id-token: write
    uses: ./.github/workflows/pages.yml

  packages:
    needs: test
    runs-on: ubuntu-24.04
    container: rust:1.95-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/container
      - run: micromamba create -y -p /opt/tools -c conda-forge cargo-deny=0.19 kubernetes-helm=4.2
      - run: /opt/tools/bin/cargo-deny check advisories
      - run: cargo xtask npm --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: cargo xtask crates
      - name: Collect the artefacts
        run: |
          mkdir target/artefacts
          /opt/tools/bin/helm package deploy/helm/otterkeeper --destination target/artefacts/chart
          cd target/artefacts
          cp ../npm/*.tgz ../package/*.crate .
          tar -czf page.tar.gz -C ../www .
          sha256sum -- *.* chart/* > SHA256SUMS
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: ./.github/actions/container
      - run: cargo xtask dist
      - run: sha256sum -- *.tar.gz *.deb > SHA256SUMS
        working-directory: target/dist
      - uses: actions/upload-artifact@v7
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
      - uses: actions/checkout@v7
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
      - uses: actions/upload-artifact@v7
        with:
          name: image-${{ runner.arch }}
          path: image.tar
