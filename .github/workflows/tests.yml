name: tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      retry:
        description: '"off" fails a test marked `realtime` without running it again'
        type: string
        required: true

env:
  ALKSTORE_TEST_RETRY: ${{ inputs.retry }}

permissions:
  contents: read

concurrency:
  group: tests-${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # The same environments as `.ci/run`, from the Makefile's list.
  all:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          # The last one becomes the default.
          python-version: |
            3.15
            3.14
            3.13
            3.12
            3.11
      - uses: mamba-org/setup-micromamba@v3
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - run: .ci/tools require
      - run: .ci/oldest install
      # Runners have a Chrome and its driver.
      - run: make pythons test-all ALKSTORE_TEST_CHROMIUM="$(command -v google-chrome)"

  # The other jobs add platforms and combinations for which `.ci/run` has no time.
  packages:
    name: tests on ${{ matrix.python }}, ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # The job `all` has the oldest. Only the nightly run and a release pass inputs.
        python: ${{ fromJSON(inputs.retry && '["3.12", "3.13", "3.14", "3.15"]' || '["3.15"]') }}
        os: [ubuntu-latest]
        include:
          - { python: "3.15", os: macos-latest }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: make pythons
      - name: Install PgBouncer
        run: |
          if [ "$RUNNER_OS" = macOS ]; then brew install pgbouncer; else sudo apt-get update && sudo apt-get install -y pgbouncer; fi
      - name: Test the built wheels
        run: make test-all LEGS=conformance-postgres,contract-suite,core,celery,postgres,conformance-sqlite,sqlite,conformance,mem
      - name: Run the quick integration tests
        if: runner.os != 'Linux'
        run: make test LEGS=integration
      - name: Run all of them, the local stores, earlier releases and the timing tests
        if: runner.os == 'Linux'
        run: make test-all LEGS=integration,compat,localstores,alone

  windows:
    runs-on: windows-latest
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.15"]
    defaults:
      run:
        shell: bash
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: python -m pip install uv
      - run: python -m venv .venv
      - name: Install the packages
        run: >-
          uv pip install --no-sources --constraints requirements.lock ./packages/* ./contract-suite
          --requirements packages/core/tests/windows/requirements.txt
      - name: Test them beside the runner's Postgres
        env:
          ALKSTORE_TEST_POSTGRES: postgresql://postgres@127.0.0.1:5433/postgres
          PGDATA: ${{ runner.temp }}/postgres
        run: |
          "$PGBIN/initdb" --username postgres --auth trust --encoding UTF8 --no-locale
          "$PGBIN/pg_ctl" start --options "-p 5433" --log "$PGDATA/server.log"
          trap '"$PGBIN/pg_ctl" stop' EXIT
          .venv/Scripts/python -m pytest packages/core/tests/windows

  lowest:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: "3.11"
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - uses: mamba-org/setup-micromamba@v3
      - run: .ci/oldest install
      - run: make test-release LEGS=lowest-others,conformance,alone-lowest

  repeats:
    runs-on: ubuntu-latest
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        # Only the nightly run and a release pass inputs.
        python: ${{ fromJSON(inputs.retry && '["3.11", "3.12", "3.13", "3.14", "3.15"]' || '["3.12"]') }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: sudo apt-get update && sudo apt-get install -y pgbouncer
      - run: make test-release LEGS=repeats

  demo:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    strategy:
      fail-fast: false
      matrix:
        python: ["3.11", "3.15"]
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-python@v7
        with:
          python-version: ${{ matrix.python }}
      - run: make demo
