# Tests a commit, builds its release, publishes that and signs it with the workflow's own identity.
# After a failure, run it again with the same version: each step that publishes accepts what is there already.
# Secrets: REGISTRY_USER, REGISTRY_PASSWORD, and NUGET_KEY if a feed is given.
# A key of nuget.org lasts 30 days, and it is used after the images are published. So renew it before each release.
name: release

on:
  workflow_dispatch:
    inputs:
      version: {description: "The version, such as 1.2.3", required: true}
      registry: {description: "Where images and chart go, such as registry.example.com/team", required: true}
      feed: {description: "The NuGet feed for the .NET tools and the library; empty for none", required: false}

permissions:
  contents: read

concurrency: release

defaults:
  run: {shell: bash}

env:
  VERSION: ${{ inputs.version }}
  REGISTRY: ${{ inputs.registry }}

jobs:
  # Images and packages are public as soon as they are pushed. So a version that belongs to another commit is refused before that.
  version:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - uses: actions/checkout@v7
        with: {fetch-depth: 0}
      - run: |
          if tagged=$(git rev-parse --verify --quiet "refs/tags/v$VERSION^{commit}") && [[ $tagged != "$GITHUB_SHA" ]]; then
            echo "Version $VERSION is the release of $tagged. Choose another version for $GITHUB_SHA." >&2
            exit 1
          fi

  check:
    needs: version
    uses: ./.github/workflows/check.yml

  audit:
    needs: version
    uses: ./.github/workflows/audit.yml

  linux:
    needs: check
    runs-on: ubuntu-24.04
    # The programs get Debian's OpenSSL, and the images its C library, from this system's mirrors.
    container: {image: "debian:12", options: --privileged --init}
    timeout-minutes: 90
    steps:
      - run: apt-get update && apt-get install --yes bzip2 curl git libicu72 make && git config --global --add safe.directory "$PWD"
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: release/tools && make release VERSION="$VERSION"
      - name: Test the release's files, those for arm64 and Windows too
        run: |
          PICO_TEST_ARTIFACTS=$PWD/artifacts/release/$VERSION PROJECTS=Pico.IntegrationTests \
            make test-slow NATIVE=0 ARGS="--filter-class *.ReleaseTests *.LinuxProgramTests *.WineTests"
      - uses: actions/upload-artifact@v7
        with: {name: linux, path: "artifacts/release/${{ inputs.version }}", overwrite: true}

  others:
    needs: check
    strategy:
      matrix:
        include:
          - {runtime: osx-arm64, runner: macos-15, programs: "pico:Pico.Cli pico-agent:Pico.AgentCli"}
          # The agent for Windows comes from `make release`.
          - {runtime: win-x64, runner: windows-2025, programs: "pico:Pico.Cli"}
          - {runtime: linux-musl-x64, runner: ubuntu-24.04, programs: "pico:Pico.Cli pico-agent:Pico.AgentCli", container: "mcr.microsoft.com/dotnet/sdk:11.0-alpine-aot"}
    runs-on: ${{ matrix.runner }}
    container: ${{ matrix.container }}
    timeout-minutes: 60
    env:
      RUNTIME: ${{ matrix.runtime }}
      PROGRAMS: ${{ matrix.programs }}
    steps:
      - if: matrix.container
        shell: sh
        run: apk add bash jq
      - uses: actions/checkout@v7
      - if: ${{ !matrix.container }}
        uses: ./.github/actions/tools
      # The lock files cover the glibc platforms only.
      - run: |
          shopt -s nullglob
          for program in $PROGRAMS; do
            name=${program%:*}
            dotnet publish "src/${program#*:}" --runtime "$RUNTIME" --output "$name" "-p:Version=$VERSION" -p:RestoreLockedMode=false
            rm -rf "$name"/*.{pdb,dbg,dSYM}
            for file in LICEN[CS]E* NOTICE*; do cp "$file" "$name"; done
            release/notices "$name" "src/${program#*:}" "$RUNTIME"
            "$name/$name" version
            tar -czf "$name-$VERSION-$RUNTIME.tar.gz" -C "$name" .
          done
      - uses: actions/upload-artifact@v7
        with: {name: "${{ matrix.runtime }}", path: "*.tar.gz", overwrite: true}

  publish:
    needs: [audit, linux, others]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions: {contents: write, id-token: write}
    steps:
      - uses: actions/download-artifact@v8
        with: {merge-multiple: true}
      - uses: sigstore/cosign-installer@v4.1.2
      - name: Push and sign the images and the chart
        env:
          USER_NAME: ${{ secrets.REGISTRY_USER }}
          PASSWORD: ${{ secrets.REGISTRY_PASSWORD }}
        run: |
          sha256sum --check SHA256SUMS
          docker login "${REGISTRY%%/*}" --username "$USER_NAME" --password-stdin <<<"$PASSWORD"
          for image in pico-server pico-agent; do
            buildah manifest create "$image"
            for file in "$image"-*.oci.tar; do buildah manifest add "$image" "oci-archive:$file"; done
            buildah manifest push --all --digestfile "$RUNNER_TEMP/digest" "$image" "docker://$REGISTRY/$image:$VERSION"
            cosign sign --yes --recursive "$REGISTRY/$image@$(cat "$RUNNER_TEMP/digest")"
          done
          helm push "pico-$VERSION.tgz" "oci://$REGISTRY" 2>&1 | tee "$RUNNER_TEMP/chart"
          cosign sign --yes "$REGISTRY/pico@$(sed -n 's/^Digest: //p' "$RUNNER_TEMP/chart")"
      - name: Push the tools, each platform's package before the one that points to it
        if: inputs.feed
        env:
          FEED: ${{ inputs.feed }}
          KEY: ${{ secrets.NUGET_KEY }}
        run: |
          for file in ./*.{any,linux-*}."$VERSION".nupkg {pico,pico-agent,Pico.AspNetCore}."$VERSION".nupkg; do
            dotnet nuget push "$file" --source "$FEED" --api-key "$KEY" --skip-duplicate
          done
      - name: Sign the checksums and publish the files
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          sha256sum -- *-{osx,win,linux-musl}-*.tar.gz >>SHA256SUMS
          cosign sign-blob --yes --bundle SHA256SUMS.bundle SHA256SUMS
          # It stays a draft until all of its files are there.
          gh release view "v$VERSION" >/dev/null 2>&1 || gh release create "v$VERSION" --draft --target "$GITHUB_SHA" --generate-notes
          gh release upload "v$VERSION" --clobber ./*
          prerelease=false
          [[ $VERSION != *-* ]] || prerelease=true
          gh release edit "v$VERSION" --draft=false --prerelease="$prerelease" --target "$GITHUB_SHA"
