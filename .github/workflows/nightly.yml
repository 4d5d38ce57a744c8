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
        run: make test-release LEGS=saboteurs

  behaviour:
    uses: ./.github/workflows/behaviour.yml

  tests:
    uses: ./.github/workflows/tests.yml
    with:
      retry: "on"

  # Not a supported version yet, so no release waits for this job.
  postgres:
    name: tests on Postgres ${{ matrix.postgres }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        postgres: ["19"]
    env:
      ALKSTORE_TEST_POSTGRES_BIN: /usr/lib/postgresql/${{ matrix.postgres }}/bin
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
      # Tests restart and replicate their own servers, so a service container is not enough.
      - name: Install Postgres from the PostgreSQL project's repository
        run: |
          sudo apt-get update && sudo apt-get install -y postgresql-common
          sudo /usr/share/postgresql-common/pgdg/apt.postgresql.org.sh -y -v ${{ matrix.postgres }}
          sudo apt-get update && sudo apt-get install -y postgresql-${{ matrix.postgres }} pgbouncer
          "$ALKSTORE_TEST_POSTGRES_BIN/postgres" --version
      - run: make test-all LEGS=integration,conformance-postgres,postgres,celery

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
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - name: Plant 200 fresh one-line bugs, and list those that the tests miss
        # `make test` would hide the output of a run that passes.
        run: |
          make dev
          .ci/scratch .venv/bin/tox run -e mutation -- --size 200 --at-least 0.7

  full-size:
    runs-on: ubuntu-latest
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - name: Test the guarantees of tasks at full size
        run: make test-release LEGS=full-size

  cluster:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get update
      - name: Fail a Patroni cluster over under load
        run: make test-release LEGS=cluster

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
      - run: sudo apt-get update && sudo apt-get install -y redis-server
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
          - --seconds 300 --consumers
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
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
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
