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
          - { target: test-short, runner: ubuntu-24.04 }
          - { target: test-short, runner: ubuntu-24.04-arm }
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
      # Lint checks the JavaScript, and a test of `pando undo` runs the web page's code.
      - if: matrix.target != 'smoke'
        uses: actions/setup-node@8fccf151e3ba8038c300f83b40c8fd1e94f9c5ce # v7.2.0
        with:
          node-version: "26"
      # Ubuntu gives an ordinary user no rights in a user namespace. The suites of the manual and of takeovers need them.
      - if: matrix.target == 'test-short'
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make ${{ matrix.target }}
