# Checks a pull request, and each release before it is built.
name: check

on:
  pull_request:
  push: {branches: [main]}
  workflow_call:

permissions:
  contents: read

concurrency:
  group: check-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run: {shell: bash}

jobs:
  linux:
    runs-on: ubuntu-24.04
    # The tests use Debian's packages, and make network namespaces and sandboxes of their own.
    container: {image: "debian:12", options: --privileged --init}
    timeout-minutes: 60
    steps:
      - run: apt-get update && apt-get install --yes bzip2 curl git libicu72 make openssl && git config --global --add safe.directory "$PWD"
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      # It comes first, to show that it needs none of the programs that the other tests install.
      - run: env --unset CI make test
      # With the tools of a release, the programs under test hold OpenSSL, as those that ship do.
      - run: tests/tools release && make build lint site
      # With CI=true a skipped test fails the run. Here the tests of a release's files are skipped, since there is none.
      - run: env --unset CI PROJECTS="Pico.IntegrationTests Pico.SimulationTests Pico.ClusterTests" make test-full

  # Installs the chart in K3s, injects a sidecar, waits for a PicoEndpoint and sends requests. Testcontainers needs the runner's own Docker.
  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      # Ubuntu lacks Debian's Chromium, which these tests do not use.
      - run: sudo tests/tools --try --packages cluster
      # Pods reach Services only with this module. Docker does not always load it, and K3s cannot from its container.
      - run: sudo modprobe br_netfilter
      - run: make test-images LAST_RELEASE=
      - run: make test-cluster NATIVE=0 ARGS="--filter-class '*.SidecarTests'"

  # What Wine cannot show: certificate checks, client certificates, who may read the secret, and traffic by Windows's own TLS and TCP.
  windows:
    runs-on: windows-2025
    timeout-minutes: 30
    steps:
      - run: git config --global core.autocrlf false
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: dotnet publish src/Pico.WindowsCli --configuration Release --output artifacts/windows
      # The SDK adds this machine's platform to the native programs, whose lock files cover Linux only.
      - run: dotnet build tests/Pico.IntegrationTests --configuration Release -p:RestoreLockedMode=false
      # Under Git Bash, new files belong to the user instead of the administrators, and install refuses them.
      - run: dotnet tests/Pico.IntegrationTests/bin/Release/net11.0/Pico.IntegrationTests.dll -trait Runs=OnWindows -failSkips
        shell: pwsh
        env:
          PICO_TEST_KINDS: windows
          PICO_TEST_WINDOWS_AGENT: ${{ github.workspace }}\artifacts\windows\pico-agent.exe
