# Publishes the manual on GitHub Pages. First choose "GitHub Actions" as the source in the repository's settings for Pages.
name: Site

on:
  workflow_dispatch:

permissions: {}

concurrency: site

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      contents: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet run --project .site -- --check
      - uses: actions/upload-pages-artifact@v4
        with:
          path: .site/bin/html

  # A job of its own, so that the build and its packages never have the right to publish.
  deploy:
    needs: build
    runs-on: ubuntu-latest
    timeout-minutes: 15
    permissions:
      pages: write
      id-token: write
    environment:
      name: github-pages
      url: ${{ steps.deploy.outputs.page_url }}
    steps:
      - id: deploy
        uses: actions/deploy-pages@v4
