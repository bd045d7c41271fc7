# Publishes each package whose version the registry lacks. docs/internals/releasing.md has the steps before it.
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
    with:
      full: true

  publish:
    needs: ci
    runs-on: ubuntu-latest
    permissions:
      contents: write # pushes the tags
      id-token: write # npm's trusted publishing
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - run: npm install --global npm@11.21.3
      - run: npm run check:packages
      - name: Name this repository in each package, as npm's provenance check demands
        run: |
          for folder in packages/* apps/*; do
            npm pkg set --workspace "$folder" repository.type=git \
              "repository.url=git+$GITHUB_SERVER_URL/$GITHUB_REPOSITORY.git" "repository.directory=$folder"
          done
      - name: Name the author of the annotated tags
        run: |
          git config user.name "github-actions[bot]"
          git config user.email "41898282+github-actions[bot]@users.noreply.github.com"
      - run: npx changeset publish
        env:
          # The packages are built and checked. Their concurrent prepack scripts would remove each other's builds.
          npm_config_ignore_scripts: "true"
      - name: Push the tags, also those of a partial publication
        if: ${{ !cancelled() }}
        run: git push origin --tags
