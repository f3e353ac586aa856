# Run `make lock` on the branch of a NuGet update, because only that writes the lock files.
version: 2
updates:
  - package-ecosystem: nuget
    directory: /
    schedule: {interval: weekly}
    groups:
      packages: {patterns: ["*"], update-types: [minor, patch]}
  - package-ecosystem: github-actions
    directories: [/, /.github/actions/tools]
    schedule: {interval: weekly}
    groups:
      actions: {patterns: ["*"]}
