name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    container:
      # .ci/run installs Debian packages as root.
      image: node:26-bookworm
      # The tests create network, mount and PID namespaces, and leave orphans for init to reap.
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          # test/released builds the earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false
      - name: Trust the checkout, which belongs to the runner's user
        run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run
