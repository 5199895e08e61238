# Publishes the manual and the recorded lab of a release on GitHub Pages. docs/contributing/release.md lists the settings that it needs.
name: Pages

on:
  release:
    # Not for drafts and prereleases.
    types: [released]

permissions:
  contents: read

concurrency:
  group: pages

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    permissions:
      contents: read
      pages: read
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: pages
        uses: actions/configure-pages@v6
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: cargo build --locked --release -p trine
      - name: Build the site, and test it in a browser
        working-directory: docs/site
        env:
          BASE_PATH: ${{ steps.pages.outputs.base_path }}
          SOURCE_URL: ${{ github.server_url }}/${{ github.repository }}/blob/${{ github.ref_name }}
          TRINE_BIN: ${{ github.workspace }}/target/release/trine
          CHROMIUM: /usr/bin/google-chrome
        run: |
          npm ci
          npm run build
          npm test
      - uses: actions/upload-pages-artifact@v5
        with:
          path: docs/site/.vitepress/dist

  # The only job that may write. It runs no code of the repository or its dependencies.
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
        uses: actions/deploy-pages@v5
