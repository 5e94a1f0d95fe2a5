# Runs the quick tests and a slice of the slow ones for every change, and all tests each night. A tag such as v0.14.0 runs both and publishes a release: see docs/develop/release.md.
name: CI

on:
  push:
    branches: [main]
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run:
    shell: bash

jobs:
  build:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {architecture: amd64, runner: ubuntu-24.04}
          - {architecture: arm64, runner: ubuntu-24.04-arm}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 240
    container:
      # Packages run on the release of Debian that built them, and on later ones.
      image: swift:6.3.1-bookworm
      # The tests make namespaces, packet filters and file systems, and leave orphans for a first process to collect.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v5
        with:
          # The last release is built from its commit.
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/prepare
      - name: Package
        if: github.ref_type == 'tag'
        env:
          IMAGE_REGISTRY: ${{ vars.IMAGE_REGISTRY }}
        run: |
          ./Deploy/build
          test -e "dist/conclave-${GITHUB_REF_NAME#v}.tgz" || { echo "the tag $GITHUB_REF_NAME is not the program's version" >&2; exit 1; }
      - uses: actions/upload-artifact@v6
        if: github.ref_type == 'tag'
        with:
          name: ${{ matrix.architecture }}
          path: dist
          if-no-files-found: error
      # These come after the upload, so that no third party's action and no dependency of the last release runs before the packages are made.
      - name: Build the last release, for the tests of upgrades
        run: ./Cluster/previous --build
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Test
        run: .ci/run

  all:
    if: github.ref_type == 'tag' || github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part:
          - --lint --swift --simulation --mutants
          - --clients -- --shard 1/2
          - --clients -- --shard 2/2
          - --cluster --console --chaos
          - --compatibility
          - --real
          - --deploy
          - --kubernetes
          - --fuzz
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    container:
      image: swift:6.3.1-bookworm
      # containerd cannot put its overlay file systems on the container's own.
      options: --privileged --init --volume /tmp --volume /var/tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/prepare
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - name: Test
        run: ./Tests/run --all ${{ matrix.part }}

  publish:
    if: github.ref_type == 'tag'
    needs: [build, all]
    # It has skopeo, helm and gh.
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
    env:
      IMAGE_REGISTRY: ${{ vars.IMAGE_REGISTRY }}
      CHART_REGISTRY: ${{ vars.CHART_REGISTRY }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/download-artifact@v7
        with:
          path: dist
      - name: Log in
        env:
          USER_NAME: ${{ vars.REGISTRY_USER }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          : "${IMAGE_REGISTRY:?} ${CHART_REGISTRY:?} ${USER_NAME:?} ${PASSWORD:?}"
          skopeo login --username "$USER_NAME" --password-stdin "${IMAGE_REGISTRY%%/*}" <<<"$PASSWORD"
          helm registry login --username "$USER_NAME" --password-stdin "${CHART_REGISTRY%%/*}" <<<"$PASSWORD"
      - name: Publish images and chart
        run: ./Deploy/publish release dist/amd64 dist/arm64
      - name: Publish packages and checksums
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes release/*
