# Tests each push and pull request. The tests are make targets, so you can run them on your own machine.
name: test

on:
  push:
    branches: ["**"]
  pull_request:

permissions:
  contents: read

jobs:
  make:
    name: make ${{ matrix.target }} on ${{ matrix.runner }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - { target: test, runner: ubuntu-24.04 }
          - { target: test, runner: ubuntu-24.04-arm }
          - { target: lint, runner: ubuntu-24.04 }
          - { target: smoke, runner: macos-15 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # some tests need the commits of earlier releases
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          check-latest: true
      # Ubuntu gives an ordinary user no rights in a user namespace. The suites of the manual and of takeovers need them.
      - if: matrix.target == 'test'
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make ${{ matrix.target }}
