# Builds the images as users do, and follows the README's quick start on kind.
name: images

on:
  pull_request:
  push: {branches: [main]}

permissions:
  contents: read

concurrency:
  group: images-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run: {shell: bash}

jobs:
  dockerfile:
    strategy:
      fail-fast: false
      matrix:
        image: [server, agent]
        architecture: [amd64, arm64]
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    env:
      IMAGE: ${{ matrix.image }}
      PLATFORM: linux/${{ matrix.architecture }}
      VERSION: 0.0.0-ci.${{ github.run_number }}
    steps:
      - uses: actions/checkout@v7
      - run: docker build --pull --platform "$PLATFORM" --build-arg "VERSION=$VERSION" --file "Dockerfile.$IMAGE" --tag "pico-$IMAGE:ci" .
      # It comes after the build, which must not need it.
      - if: matrix.architecture == 'arm64'
        run: sudo apt-get update && sudo apt-get install --yes qemu-user-static
      - run: docker run --rm --platform "$PLATFORM" "pico-$IMAGE:ci" --version | grep --fixed-strings "$VERSION"

  # The runner has kind, kubectl and Helm.
  quick-start:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: kind create cluster --wait 2m
      - name: Run the shell blocks of the README's quick start
        run: |
          awk '/^## / { section = $0 } /^```/ { shell = $0 == "```sh"; next } shell && section == "## Quick start"' README.md >"$RUNNER_TEMP/quick-start.sh"
          bash -ex "$RUNNER_TEMP/quick-start.sh" >"$RUNNER_TEMP/output"
          grep 'Hello from orders-' "$RUNNER_TEMP/output"
      - if: failure()
        run: cat "$RUNNER_TEMP/output"; kubectl describe pods --all-namespaces
