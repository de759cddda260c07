name: Long tests

on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
    inputs:
      scale:
        description: Multiplies the durations and repetitions of test/long
        default: '1'

permissions:
  contents: read

jobs:
  long:
    runs-on: ubuntu-latest
    timeout-minutes: 360
    env:
      SEQ_TEST_SCALE: ${{ inputs.scale || '0.5' }}
    # ci.yml gives the reasons for the container and the checkout.
    container:
      image: node:26-bookworm
      options: --privileged --init
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The tests install Kubernetes and an S3 server from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: npm run test:long
