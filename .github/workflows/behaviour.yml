name: behaviour

# Compares the whole tables of calls and connections with the latest release. CI runs a sample.
on:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: read

jobs:
  compare:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        environment: [behaviour, behaviour-lowest]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - run: make test-release LEGS=${{ matrix.environment }}
