# Only calls the scripts of .ci/. This workflow has not run on a hosted repository yet.
name: ci

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '17 1 * * *'

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    # .ci/run installs packages of Debian. Its tests mount small file systems and make network namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests build the released versions from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$PWD"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: ${{ github.event_name == 'schedule' && '.ci/nightly' || '.ci/run' }}
