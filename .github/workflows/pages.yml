# Publishes the playground and the manual. The branch gh-pages keeps earlier playgrounds, for old links.
# In the repository's settings, set the source of Pages to GitHub Actions, and let the environment
# github-pages deploy from tags.
name: Pages

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: write
  pages: write
  id-token: write

concurrency: pages

jobs:
  publish:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: rust:1.95-bookworm
    environment: github-pages
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - uses: mamba-org/setup-micromamba@v2
      - id: pages
        uses: actions/configure-pages@v5
      - name: Check out the published site
        run: |
          git config --global --add safe.directory "*"
          if git show-ref --quiet origin/gh-pages; then
            git worktree add site gh-pages
          else
            git worktree add --detach site
            git -C site switch --orphan gh-pages
          fi
      - run: cargo xtask web --publish site --url "$URL" --source "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
        env:
          URL: ${{ steps.pages.outputs.base_url }}
      - name: Keep the site
        working-directory: site
        run: |
          git add --all
          git -c user.name=Pages -c user.email= commit --allow-empty --message "Publish $GITHUB_SHA"
          git push origin gh-pages
      - uses: actions/upload-pages-artifact@v3
        with:
          path: site
      - uses: actions/deploy-pages@v4
