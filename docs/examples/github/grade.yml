# Grades every push of code, and shows the points in the run's summary and on the student's page.
# Save it as .github/workflows/grade.yml in a handout. It uses only the student's repository, so it
# reveals no solution and no hidden seed.
#
# A job takes an estimated 2 to 5 of the free minutes that all private repositories of an
# organisation share. When those are used up, jobs cost money or stop. For a large class, remove
# `push`, so that students start the workflow themselves.
name: Grade
on:
  push:
    paths: ["**.rs", "**.toml", Cargo.lock, .github/workflows/grade.yml]
  workflow_dispatch:
# A newer push cancels the job for an older one.
concurrency:
  group: grade-${{ github.ref }}
  cancel-in-progress: true
permissions:
  contents: read
env:
  # The lab or part to grade, such as "3A". If it is empty, the handout's lab is graded, or in a
  # workspace for the whole course, what its policy.toml names, or else the last lab that the
  # student has begun.
  LAB: ""
jobs:
  grade:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      # The cached third-party crates are valid only for this compiler and this lock file.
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
        run: make hand-in LAB="$LAB"
      # Run this step even if the submission did not get full marks.
      - uses: actions/cache/save@v5
        if: always() && steps.cache.outputs.cache-hit != 'true'
        with:
          path: |
            ~/.cargo/registry
            target
          key: ${{ steps.version.outputs.key }}
      - name: Summary
        if: always() && hashFiles('hand-in/reports/summary.md') != ''
        run: cat hand-in/reports/summary.md >> "$GITHUB_STEP_SUMMARY"
      - uses: actions/upload-artifact@v6
        if: always()
        with:
          name: points
          path: hand-in/reports/for-students
