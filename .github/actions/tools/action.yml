name: tools
description: Installs the .NET SDK, and on Linux micromamba. The Makefile installs everything else.

runs:
  using: composite
  steps:
    - uses: actions/setup-dotnet@v4
      # The SDK that wrote the lock files. Another one asks for other compiler packages, and a locked restore fails.
      with: {dotnet-version: 10.0.401}
    - if: runner.os == 'Linux'
      uses: mamba-org/setup-micromamba@v2
      with: {micromamba-binary-path: /usr/local/bin/micromamba, init-shell: none}
