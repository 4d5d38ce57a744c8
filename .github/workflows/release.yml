name: release

# A tag vX.Y.Z or vX.Y.ZrcN publishes the packages with a new version. Each is trusted by the index
# through OpenID Connect (publisher: this repository, this workflow, environment `pypi-NAME`), so no
# token exists that could leak. docs/internals/ci-and-releases.md has the steps.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+", "v[0-9]+.[0-9]+.[0-9]+rc[0-9]+"]

permissions:
  contents: read

jobs:
  tests:
    uses: ./.github/workflows/tests.yml
    with:
      retry: "off"

  behaviour:
    uses: ./.github/workflows/behaviour.yml

  wheels:
    needs: select
    uses: ./.github/workflows/wheels.yml
    with:
      manual: ${{ needs.select.outputs.manual }}

  docs:
    uses: ./.github/workflows/docs.yml

  select:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    permissions:
      contents: read
      pages: read
    outputs:
      manual: ${{ steps.pages.outputs.manual }}
      newest: ${{ steps.pages.outputs.newest }}
      projects: ${{ steps.check.outputs.projects }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # with the earlier tags
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - id: pages
        name: Find the manual's address, and the newest release
        run: |
          manual=$(gh api "repos/$GITHUB_REPOSITORY/pages" --jq .html_url)
          newest=$(git -c versionsort.suffix=rc tag --list 'v[0-9]*' --sort=version:refname | tail -1)
          printf 'manual=%s\nnewest=%s\n' "$manual" "$newest" >> "$GITHUB_OUTPUT"
        env:
          GH_TOKEN: ${{ github.token }}
      - run: make dev
      - id: check
        name: Check the versions, and the names that patch releases share
        run: |
          projects=$(.venv/bin/python .ci/release.py "$GITHUB_REF_NAME")
          echo "projects=$projects" >> "$GITHUB_OUTPUT"

  publish:
    needs: [tests, behaviour, wheels, docs, select]
    # PyPI allows one pending publisher for each workflow and environment, so each project has an
    # environment of its own.
    strategy:
      fail-fast: false
      matrix:
        project: ${{ fromJSON(needs.select.outputs.projects) }}
    runs-on: ubuntu-latest
    timeout-minutes: 15
    environment: pypi-${{ matrix.project }}
    permissions:
      id-token: write # what trusted publishing exchanges for a short-lived right to upload
      attestations: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: distributions
          path: dist/
      - name: Select this project's files
        run: mkdir upload && mv dist/alkstore_${{ matrix.project }}-* upload/
      - uses: pypa/gh-action-pypi-publish@release/v1
        with:
          packages-dir: upload/
          skip-existing: true
          attestations: true

  manual:
    # A patch of an older release must not replace the manual of a newer one.
    if: needs.select.outputs.newest == github.ref_name
    needs: [docs, publish, select]
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    permissions:
      id-token: write # tells the pages service which workflow this is
      pages: write
    steps:
      - id: deployment
        uses: actions/deploy-pages@v5

  announce:
    needs: [publish, select]
    runs-on: ubuntu-latest
    timeout-minutes: 5
    permissions:
      contents: write # creates the release page
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: distributions
          path: dist/
      - run: |
          mkdir upload
          for project in $PROJECTS; do mv dist/alkstore_"$project"-* upload/; done
          gh release view "$GITHUB_REF_NAME" >/dev/null 2>&1 ||
            gh release create "$GITHUB_REF_NAME" upload/* --generate-notes --verify-tag \
              --prerelease="$IS_CANDIDATE"
        env:
          IS_CANDIDATE: ${{ contains(github.ref_name, 'rc') }}
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          PROJECTS: ${{ join(fromJSON(needs.select.outputs.projects), ' ') }}
