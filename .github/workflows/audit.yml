# Looks for high and critical advisories of the packages that Pico ships: each week, and before each release.
name: audit

on:
  schedule: [{cron: "17 5 * * 3"}]
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
      - uses: ./.github/actions/tools
      - run: release/audit
