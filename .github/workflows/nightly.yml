name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  third-tier:
    runs-on: ubuntu-latest
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
          fetch-depth: 0 # The upgrade test builds the last release.
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: ./.github/actions/test-tools
      # As root it installs the clients that tests need. Git lets root clone another user's repository only if that is listed as safe.
      - run: sudo git config --system --add safe.directory '*'
      # .ci/nightly-tools.sh finds conda through the variable CONDA, which sudo must keep.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/nightly 1800
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: nightly-results
          path: TestResults

  # Fails if a package that we ship has a known vulnerability. Other builds omit this, because it needs the network.
  audit:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet restore src/packages.slnf -p:NuGetAudit=true -p:NuGetAuditMode=all
