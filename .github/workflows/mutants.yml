# Runs the mutants with the oldest results again. The job fails if a bug is no longer detected, or
# if a harmless change fails. The new results are pushed to the branch `mutant-results`; merge it,
# so that the next run goes on with other mutants.
#
# GitHub turns the schedule off in a fork, and after 60 days without activity in a public
# repository. Turn it on again, or start a run by hand, under Actions > mutants.
name: mutants
on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
permissions:
  contents: write
jobs:
  refresh:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - run: make zoo ARGS='--refresh 120 --markdown docs/src/mutation-tests.md'
      - if: ${{ !cancelled() }}
        run: |
          git diff --quiet && exit
          git config user.name 'github-actions[bot]'
          git config user.email '41898282+github-actions[bot]@users.noreply.github.com'
          git commit --all --message 'Refresh the oldest results of the mutants'
          git push --force origin HEAD:refs/heads/mutant-results
