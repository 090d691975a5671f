# Every push to main and every pull request runs .ci/run on Debian 12, and tools/test on the other supported systems.
# The long form runs nightly, or on demand, with a job for each part.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
    inputs:
      long:
        description: Run the long form
        type: boolean
        default: false

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  plan:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - id: list
        env:
          LIST: ${{ (github.event_name == 'schedule' || inputs.long) && 'tools/test --list' || 'echo default' }}
        run: |
          parts=$($LIST)
          echo "parts=$(jq -Rnc '[inputs]' <<<"$parts")" >>"$GITHUB_OUTPUT"

  test:
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ matrix.part == 'default' && 120 || 360 }}
    container:
      image: debian:12
      # The tests use io_uring, network namespaces, loop devices and containers. --init reaps the processes that they kill.
      options: --privileged --init
    env:
      CCACHE_DIR: /var/cache/ccache
      PART: ${{ matrix.part != 'default' && matrix.part || '' }}
    steps:
      # Without git the checkout is a plain archive, and the build cannot name its commit.
      - name: Install git
        run: apt-get update && apt-get install -y --no-install-recommends git ca-certificates
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # upgrade tests build earlier releases
          persist-credentials: false
      # tools/test installs only the system's packages. Go builds franz-go and Sarama; micromamba installs MinIO, Helm and toolchains.
      - uses: actions/setup-go@v5
        with:
          go-version-file: tests/clients/go/go.mod
          cache: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - name: Check that the tests will find them
        run: go version && micromamba --version
      - uses: actions/cache@v4
        with:
          path: /var/cache/ccache
          key: ccache-${{ matrix.part }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ matrix.part }}-
            ccache-default-
      - name: Test
        run: |
          git config --global --add safe.directory "$PWD"
          .ci/run ${PART:+--long "$PART"}
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: test-logs-${{ matrix.part }}
          path: build/results/*.log

  # The README's commands where only git is installed. Rocky Linux stands for RHEL, whose repositories need a subscription.
  systems:
    if: ${{ github.event_name != 'schedule' }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        image: ["ubuntu:22.04", "ubuntu:24.04", "rockylinux/rockylinux:9", "amazonlinux:2023", "fedora:latest"]
    container:
      image: ${{ matrix.image }}
      options: --privileged --init
    steps:
      - name: Install git
        run: |
          if command -v dnf; then
            dnf install -y git
          else
            apt-get update && apt-get install -y --no-install-recommends git ca-certificates
          fi
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
          persist-credentials: false
      - name: Install
        run: |
          git config --global --add safe.directory "$PWD"
          tools/install
          test -x /usr/local/bin/sluice-decode
      - name: Run
        run: |
          tools/run &
          sluice ready --wait 120s
          sluice topic create greetings
          echo hello | sluice produce greetings
          test "$(sluice consume greetings --to end)" = hello
          kill $!
          wait $!
      - name: Test
        run: tools/test
      - name: Keep the logs
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: system-logs-${{ strategy.job-index }}
          path: |
            build/*.log
            build/results/*.log
