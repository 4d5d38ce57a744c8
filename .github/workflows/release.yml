name: release

# A tag vX.Y.Z publishes the packages with a new version. Each is trusted by the index through
# OpenID Connect (publisher: this repository, this workflow, environment `pypi-NAME`), so no
# token exists that could leak. docs/internals/ci-and-releases.md has the steps.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+"]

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
    uses: ./.github/workflows/wheels.yml

  select:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    outputs:
      projects: ${{ steps.check.outputs.projects }}
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # with the earlier tags
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: make dev
      - id: check
        name: Check the versions, and the names that patch releases share
        run: |
          projects=$(.venv/bin/python .ci/release.py "$GITHUB_REF_NAME")
          echo "projects=$projects" >> "$GITHUB_OUTPUT"

  publish:
    needs: [tests, behaviour, wheels, select]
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
            gh release create "$GITHUB_REF_NAME" upload/* --generate-notes --verify-tag
        env:
          GH_REPO: ${{ github.repository }}
          GH_TOKEN: ${{ github.token }}
          PROJECTS: ${{ join(fromJSON(needs.select.outputs.projects), ' ') }}
