# Publishes each package whose version the registry lacks. CONTRIBUTING.md has the steps before it.
name: Publish

on:
  workflow_dispatch:

concurrency: publish

permissions:
  contents: read

jobs:
  ci:
    if: github.ref == 'refs/heads/main'
    uses: ./.github/workflows/ci.yml

  publish:
    needs: ci
    runs-on: ubuntu-latest
    permissions:
      contents: write
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 20
      - run: npm install --global npm@11
      - run: npm run check:packages
      - uses: changesets/action@v1
        with:
          publish: npx changeset publish
          # The packages share the changelog at the root.
          createGithubReleases: false
        env:
          GITHUB_TOKEN: ${{ secrets.GITHUB_TOKEN }}
          NPM_TOKEN: ${{ secrets.NPM_TOKEN }}
          # The packages are built and checked. Their concurrent prepack scripts would remove each other's builds.
          npm_config_ignore_scripts: "true"
