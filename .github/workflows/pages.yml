# Publishes the playground and the manual. The branch gh-pages keeps earlier playgrounds, for old links.
# In the repository's settings, set the source of Pages to GitHub Actions, and let the environment
# github-pages deploy from tags.
name: Pages

on:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  # A release calls this workflow after its own tests.
  test:
    if: github.event_name == 'workflow_dispatch'
    uses: ./.github/workflows/ci.yml

  publish:
    needs: test
    if: ${{ !cancelled() && contains(fromJSON('["success", "skipped"]'), needs.test.result) }}
    permissions:
      contents: write
      pages: write
      id-token: write
    concurrency: pages
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: rust:1.95-bookworm
    environment: github-pages
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: ./.github/actions/container
      - id: pages
        uses: actions/configure-pages@v6
      - name: Check out the published site
        run: |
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
        run: |
          git -C site add --all
          git -C site -c user.name=Pages -c user.email= commit --allow-empty --message "Publish $GITHUB_SHA"
          git push origin gh-pages
      - uses: actions/upload-pages-artifact@v5
        with:
          path: site
      - uses: actions/deploy-pages@v5
