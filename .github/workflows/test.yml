name: Test

on:
  push:
    branches: ["**"]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 50
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - uses: ./.github/actions/test-tools
      # For .ci/lint. The runner has no micromamba, with which .ci/tools.sh would install them.
      - run: if .ci/lint --list | grep '^python '; then pipx install ruff && pipx install mypy; fi
      # As root it installs the clients that tests need, and runs the tests that cut networks and fill disks.
      - run: sudo --preserve-env env "PATH=$PATH" .ci/run

  # The two commands of the README.
  readme:
    strategy:
      fail-fast: false
      matrix:
        system: [windows-latest, macos-latest]
    runs-on: ${{ matrix.system }}
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet run -c Release --project src/Chronik.Server -- --check
      # The first tier starts the executable, writes, kills it and reads, and it runs clusters of Chronik.Testing.
      - run: dotnet test -c Release
      # Long variations of those tests. They need only the SDK, too.
      - run: dotnet test -c Release --no-build --filter Systems=All
