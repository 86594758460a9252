# Runs all mutants. The job fails if a bug is no longer detected, or if a harmless change fails.
#
# GitHub turns the schedule off in a fork, and after 60 days without activity in a public
# repository. Turn it on again, or start a run by hand, under Actions > mutants.
name: mutants
on:
  schedule:
    - cron: '17 2 * * 0'
  workflow_dispatch:
permissions:
  contents: read
jobs:
  zoo:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    steps:
      - uses: actions/checkout@v5
      - run: rustup toolchain install
      - run: make zoo
