name: tools
description: Installs the .NET SDK, and on Linux micromamba. The Makefile installs everything else.

runs:
  using: composite
  steps:
    # In the usual folder, global.json would choose a newer SDK that the runner already has.
    - run: echo "DOTNET_INSTALL_DIR=$RUNNER_TEMP/dotnet" >>"$GITHUB_ENV"
      shell: bash
    - uses: actions/setup-dotnet@v6
      # One exact SDK, so that a release can be built again. Directory.Build.targets chooses the runtime that the programs hold.
      with: {dotnet-version: 11.0.100}
    - if: runner.os == 'Linux'
      uses: mamba-org/setup-micromamba@v3
      with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
