# Points for each push: in the summary of the run, and on the page that the student gets. Goes into a handout, as .github/workflows/grade.yml.
# It needs nothing but the student's repository, so it shows no solution and no hidden seed.
name: Grade
on:
  - push
  - workflow_dispatch
permissions:
  contents: read
jobs:
  grade:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      # The third-party crates that were built fit this compiler and this lock file.
      - id: version
        run: echo "key=lab-$(rustc -vV | cat - Cargo.lock | sha256sum | cut -c -16)" >> "$GITHUB_OUTPUT"
      - uses: actions/cache/restore@v5
        id: cache
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ steps.version.outputs.key }}
      - name: Grade
        run: make hand-in
      # Also when points are missing.
      - uses: actions/cache/save@v5
        if: always() && steps.cache.outputs.cache-hit != 'true'
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ steps.version.outputs.key }}
      - name: Summary
        if: always()
        run: cat hand-in/reports/summary.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: points
          path: hand-in/reports/for-students
