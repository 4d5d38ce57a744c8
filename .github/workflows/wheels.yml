name: wheels

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      manual:
        description: The address of the published manual
        type: string
        required: true

env:
  ALKSTORE_TEST_RETRY: "off"

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - name: Link the packages to this repository and its manual
        if: inputs.manual
        run: python .ci/project_urls.py "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" "$MANUAL"
        env:
          MANUAL: ${{ inputs.manual }}
      - name: Check contents, and that each wheel installs and imports alone
        run: make test-all LEGS=workspace
      - name: Build
        run: |
          make wheels
          ls -l dist
      - uses: actions/upload-artifact@v7
        with:
          name: distributions
          path: dist/
          if-no-files-found: error
          overwrite: true
