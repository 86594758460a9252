# Grades all submissions on four machines. Save it as .github/workflows/grade-all.yml in a private
# staff repository. That repository has this workspace at its root, policy.toml, and a folder
# `submissions` with one folder per submission.
name: Grade all submissions
on: workflow_dispatch
permissions:
  contents: read
env:
  # `lab grade` reads this variable. The code under test cannot, provided that the sandbox is
  # complete, which each job checks before it grades a submission.
  LAB_HIDDEN_SEEDS: ${{ secrets.LAB_HIDDEN_SEEDS }}
jobs:
  grade:
    runs-on: ubuntu-24.04
    timeout-minutes: 350
    strategy:
      # If one machine fails, let the others continue.
      fail-fast: false
      matrix:
        shard: [1, 2, 3, 4]
    steps:
      - uses: actions/checkout@v5
      # The cached build is valid only for this compiler.
      - id: version
        run: echo "key=lab-$(rustc -vV | sha256sum | cut -c -16)-${{ hashFiles('Cargo.lock') }}" >> "$GITHUB_OUTPUT"
      - uses: actions/cache/restore@v5
        id: cache
        with:
          path: |
            ~/.cargo/registry
            target
            cache
          key: ${{ steps.version.outputs.key }}
      - run: cargo build --locked --workspace --bins
      # Ubuntu denies namespaces to ordinary users, and the grader's sandbox needs them to hide the
      # runner's files, and the sockets of Docker and systemd.
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Stop unless the sandbox is complete
        run: |
          target/debug/lab grade --lab 2A --out trial --cache cache/slot-1
          if grep -q '"isolation: ' trial/grade.json; then exit 1; fi
      - run: >
          target/debug/lab grade-all submissions --out grades --cache cache
          --policy policy.toml --lab 2 --shard ${{ matrix.shard }}/4
      # Upload the results even if a submission could not be graded.
      - uses: actions/cache/save@v5
        if: always() && steps.cache.outputs.cache-hit != 'true'
        with:
          path: |
            ~/.cargo/registry
            target
            cache
          key: ${{ steps.version.outputs.key }}
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: graded-${{ matrix.shard }}
          path: grades/graded
  summary:
    needs: grade
    if: always()
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v5
      - uses: actions/download-artifact@v7
        with:
          pattern: graded-*
          path: grades/graded
          merge-multiple: true
      - run: cargo build --locked --workspace --bins
      - run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - name: Stop unless the sandbox is complete
        run: |
          target/debug/lab grade --lab 2A --out trial --cache cache/slot-1
          if grep -q '"isolation: ' trial/grade.json; then exit 1; fi
      # Keeps the existing grades, and grades any submission that is missing.
      - run: target/debug/lab grade-all submissions --out grades --cache cache --policy policy.toml --lab 2
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: summary
          path: grades
