# What decides whether a change lands, and the book.
name: ci
on:
  push:
  pull_request:
permissions:
  contents: read
jobs:
  ci:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - run: bash .ci/run
        env:
          CI: "true"
  book:
    if: github.ref == 'refs/heads/main'
    needs: ci
    runs-on: ubuntu-latest
    timeout-minutes: 30
    permissions:
      contents: read
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.published.outputs.page_url }}lab-2a.html
    steps:
      - uses: actions/checkout@v5
      - run: make docs
      - run: cargo doc --workspace --no-deps --locked && cp -r target/doc docs/book/api
      - uses: actions/upload-pages-artifact@v5
        with:
          path: docs/book
      - id: published
        uses: actions/deploy-pages@v5
