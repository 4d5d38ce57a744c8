name: nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  saboteurs:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - name: Let every saboteur loose on every property, and the model on the stateful ones
        run: make test LEGS=saboteurs,sqlalchemy20-conformance

  behaviour:
    uses: ./.github/workflows/behaviour.yml

  mutation:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get install -y pgbouncer
      - name: Plant 200 fresh one-line bugs, and list those that the tests miss
        # `make test` would hide the output of a run that passes.
        run: |
          make dev
          .ci/scratch .venv/bin/tox run -e mutation -- --size 200 --at-least 0.7

  full-size:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get install -y pgbouncer
      - name: Test the guarantees of tasks at full size
        run: make test LEGS=full-size TMPDIR=/tmp

  celery:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get install -y redis-server
      - name: Run Celery's own integration tests on alkstore-celery
        run: make test LEGS=celery-upstream

  simulator:
    runs-on: ubuntu-latest
    # Shrinking a failure can continue after the time for new seeds is over.
    timeout-minutes: 45
    strategy:
      fail-fast: false
      matrix:
        engine: [mem, sqlite, postgres]
        mode:
          - --seconds 1200
          - --seconds 300 --bursts
          - --seconds 300 --replacing
          - --seconds 300 --branches
          - --seconds 300 --holds
          - --seconds 300 --conversations
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - name: Simulate fresh seeds
        run: make simulate ARGS="--engine ${{ matrix.engine }} ${{ matrix.mode }} --keep-going"

  prereleases:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.15"
      - run: sudo apt-get install -y pgbouncer
      - name: Test on prereleases of the libraries whose private names we use
        run: make test LEGS=prereleases

  links:
    runs-on: ubuntu-latest
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
      - name: Follow the documentation's links to other sites
        run: make test LEGS=links
