# When the draft of a release is published: the site of its manual, on GitHub Pages.
name: manual
on:
  release:
    types: [released]
permissions:
  contents: read
  pages: write
  id-token: write
concurrency: pages
jobs:
  site:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
      - run: XMPP_SOURCE_URL="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME" make docs
      - uses: actions/upload-pages-artifact@v4
        with:
          path: target/docs
      - id: deployment
        uses: actions/deploy-pages@v4
