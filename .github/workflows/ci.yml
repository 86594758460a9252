# Runs the checks of .ci/run in parallel, tries the students' commands on macOS, and publishes the
# documentation. To publish it from a fork, choose "GitHub Actions" under Settings > Pages.
name: ci
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  linux:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          - { name: new-user, checks: new-user }
          - { name: tests, checks: verify test-tools }
          - { name: grading, checks: check-grade }
          - { name: servers, checks: test-cluster }
          - { name: handouts, checks: check-handout }
          - { name: solutions, checks: test-fixtures }
          - { name: slow-handouts, checks: slow check-handout }
          - { name: slow-solutions, checks: slow test-fixtures }
          - { name: slow-faults, checks: slow check-disks check-zoo check-explore }
          - { name: slow-platforms, checks: slow new-user apple }
    env:
      # Ubuntu does not let the runner's chromium start its sandbox.
      CHROMIUM: google-chrome
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/cache@v5
        if: matrix.name != 'new-user'
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ matrix.name }}-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'real/Cargo.lock', 'rust-toolchain.toml') }}
      - run: rustup toolchain install
      # Ubuntu denies namespaces to ordinary users, and the grader's sandbox needs them.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - run: bash .ci/run ${{ matrix.checks }}
  macos:
    runs-on: macos-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cargo/registry
            target
          key: macos-${{ hashFiles('Cargo.lock', 'Cargo.toml', 'real/Cargo.lock', 'rust-toolchain.toml') }}
      - run: rustup toolchain install
      - run: make doctor
      - run: make test-2A RAFT=classic HABITS=standard-clocks CHECK=1
      - run: make test-1 test-2 test-3 test-4
      - run: make play-2A ARGS=--save=target/play.html
      - run: make hand-in LAB=2
      - run: make handout LAB=3 OUT="$RUNNER_TEMP/handout" && make -C "$RUNNER_TEMP/handout" test-2A
      - run: make test
  book:
    if: github.ref == 'refs/heads/main'
    needs: linux
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.published.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - run: make docs
      - run: cargo doc --workspace --no-deps --locked && cp -r target/doc docs/book/api
      - uses: actions/upload-pages-artifact@v5
        with:
          path: docs/book
      - id: published
        uses: actions/deploy-pages@v5
