# You need only make and Python 3.11 or newer. The targets install everything else.

# The interpreter for .venv. Unless PYTHON is set, it is python3 or else the newest one found.
PYTHON ?= python3
ifeq ($(origin PYTHON),file)
CANDIDATES := $(PYTHON) python3.15 python3.14 python3.13 python3.12 python3.11
else
CANDIDATES := $(PYTHON)
endif

# Select some tox environments, and pass arguments to pytest:
# make test LEGS=core,lowest ARGS="-k backoff"
# Select the engine and the arguments of a benchmark: make bench ENGINE=postgres ARGS=--quick
LEGS ?=
ARGS ?=
ENGINE ?= sqlite
PEERS ?=
# How many tox environments run at once. The defaults give four processes, since tests wait a lot.
JOBS ?=

VENV := .venv
BIN := $(VENV)/bin
UV := $(BIN)/uv
PROJECTS := $(wildcard packages/*/pyproject.toml contract-suite/pyproject.toml)
MEMBERS := $(patsubst %/pyproject.toml,%,$(PROJECTS))

# tox looks for interpreters on PATH; those of pyenv are appended.
export PATH := $(PATH)$(shell .ci/pythons)
# Pin the build backend with the lock file. The path is relative because uv splits it at spaces.
export UV_BUILD_CONSTRAINT := requirements.lock
# uv ignores pip's settings, so pass on the index and certificates of a mirror or proxy.
# Extra indexes are left out: uv takes a package from the first index that has any release of
# it, and so could miss the pinned one.
ifdef PIP_CERT
export SSL_CERT_FILE ?= $(value PIP_CERT)
endif
ifdef PIP_INDEX_URL
export UV_DEFAULT_INDEX ?= $(value PIP_INDEX_URL)
endif

# tox splits commands at spaces after it has substituted paths.
ifneq ($(word 2,$(CURDIR)),)
ifneq ($(filter test test-all test-release lint types docs coverage,$(MAKECMDGOALS)),)
$(error tox does not work in a directory with a space in its path, and this is "$(CURDIR)": \
    move the checkout. `make demo` and `make dev` work here)
endif
endif

# The tox environments of `make test-all`. `integration` takes longest and keeps the processors busy,
# so those that wait a lot come next, and run beside it. `lowest` and `newest` both run core's own
# tests, so `core` is left out.
ALL = lint integration celery browser postgres compat docs-examples localstores sqlite lowest \
    conformance-postgres newest django6 conformance-sqlite agents workspace types \
    types-public tasks-py314 mem mem-py313 contract-suite-quick docs alone
# The parts of `make test-release`: each suite's repeats, and the runs that no other tier has.
REPEATS = integration compat contract-suite docs-examples celery postgres localstores sqlite core \
    mem browser workspace django6-repeats alone
RELEASE = behaviour behaviour-lowest lowest-others saboteurs windows conformance $(REPEATS) \
    contract-suite-slow alone-lowest full-size cluster
PARTS = $(patsubst repeats,$(REPEATS),$(subst $(comma), ,$(or $(LEGS),$(RELEASE))))
QUICK := PYTHONDONTWRITEBYTECODE= $(BIN)/pytest -q -c pyproject.toml -m "not (alone or slow or repeat)"

# $(call start,TIER) starts a command line that runs a tier of tests.
# It builds the wheels first, or the environments that start together would each build them.
define start
@rm -rf .tox/results && mkdir -p .tox/results
@echo "Building the wheels" && $(BIN)/python .ci/wheelhouse.py build >/dev/null
@env $$(.ci/tools detect) ALKSTORE_TEST_TIER=$(1) .ci/scratch $(BIN)/python
endef
tox = $(BIN)/tox run-parallel --parallel $(or $(JOBS),$(1)) --parallel-no-spinner \
    --result-json .tox/results/$@.json
# $(call tier,TIER,JOBS,ENVIRONMENTS) runs a tier of tests, and prints a summary.
tier = $(call start,$(1)) .ci/progress.py $(call tox,$(2)) $(addprefix -e ,$(call joined,$(3))) \
    $(if $(ARGS),-- $(ARGS)); status=$$?; $(BIN)/python .ci/total.py && exit $$status
comma := ,
joined = $(shell echo $(1) | tr " " ,)

.DEFAULT_GOAL := help
.PHONY: help demo dev check test test-all test-release simulate lint types docs bench bench-peers coverage wheels lock pythons clean

help: ## List the targets
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/  make \1\t\2/p' $(MAKEFILE_LIST) | expand -t 20
	@echo 'The test targets take tox environments and pytest options: LEGS=core,mem ARGS="-k backoff"'

demo: $(VENV)/.runtime ## Count the standard library with three workers, one of them killed half way
	$(BIN)/python docs/examples/stdlib-census/demo.py $(ARGS)

dev: $(VENV)/.dev ## Install the packages and development tools into .venv

check: $(VENV)/.dev ## Lint, check types and run the quick tests on the source tree
	$(BIN)/ruff check
	$(BIN)/ruff format --check
	$(BIN)/lint-imports
	$(BIN)/mypy
	$(QUICK) -n4 packages/core/tests
	$(QUICK) packages/mem/tests
	$(QUICK) packages/core/tests/compat/test_compat_api.py::test_python_api

test: $(VENV)/.dev ## Lint, check types and run every wheel's quick tests
	$(call tier,quick,3,$(LEGS))

test-all: $(VENV)/.dev ## Also run the slow tests, conformance, the other versions and the docs, as CI does
	$(call tier,all,2,$(or $(LEGS),$(ALL)))

test-release: $(VENV)/.dev ## Run all other tests that have yet to pass, or parts as in LEGS=repeats,cluster
ifeq ($(ARGS),)
	$(call start,release) .ci/release_tests.py --parts $(call joined,$(RELEASE)) \
	    --run $(call joined,$(PARTS)) -- $(call tox,2)
else # Options can change what a test does, so such a run is not recorded.
	$(call tier,release,2,$(PARTS))
endif

simulate: $(VENV)/.dev ## Simulate random applications and faults for a minute, or as in ARGS="--seconds 600"
	PYTHONPATH=packages/core/tests/integration $(BIN)/python -m simulator $(ARGS)

lint: $(VENV)/.dev ## Check style, the lock and the import rules
	$(BIN)/tox run -e lint

types: $(VENV)/.dev ## Check types: mypy --strict, pyright --verifytypes
	$(BIN)/tox run -e types,types-public

docs: $(VENV)/.dev ## Build the documentation into docs/_build/html
	$(BIN)/tox run -e docs

bench: $(VENV)/.dev ## Compare throughput with plain sqlite3, or with asyncpg if ENGINE=postgres
	$(BIN)/python -m benchmarks $(ENGINE) $(ARGS)

bench-peers: $(VENV)/.dev ## Compare with other job queues, or with PEERS=celery_brokers with Celery's other brokers
	$(BIN)/python -m benchmarks.peers$(PEERS:%=.%) $(ARGS)

coverage: $(VENV)/.dev ## Measure line and branch coverage
	$(BIN)/tox run -e coverage

wheels: $(UV) ## Build release wheels and sdists into dist/, with conformance reports
	rm -rf dist
	$(BIN)/python .ci/certify.py --out dist

lock: $(UV) ## Regenerate requirements.lock, keeping the pins that are still valid
	$(BIN)/python .ci/lock.py

pythons: ## Print the interpreters that tox will use
	@for v in 3.11 3.12 3.13 3.14 3.15; do \
	    IFS=:; found=; \
	    for d in $$PATH; do \
	        if "$$d/python$$v" -c '' 2>/dev/null; then found=$$("$$d/python$$v" -V); break; fi; \
	    done; \
	    echo "$$v: $${found:-not found, its environments are skipped}"; \
	done

clean: ## Remove all build output and environments
	rm -rf $(VENV) .tox dist docs/_build .mypy_cache .ruff_cache .hypothesis uv.lock
	find packages docs -name __pycache__ -prune -exec rm -rf {} +

# Recreate an environment that is incomplete or whose interpreter was removed.
ifneq ($(wildcard $(VENV)),)
ifneq ($(shell $(BIN)/python -c '' 2>&1 && $(UV) --version >/dev/null 2>&1 && echo sound),sound)
$(UV): FORCE
FORCE:
endif
endif

$(UV): | requirements.lock
	@for candidate in $(CANDIDATES); do \
	    if $$candidate -c 'import sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; then \
	        python=$$candidate; break; \
	    fi; \
	done; \
	if [ -z "$$python" ]; then \
	    echo "alkstore needs Python 3.11 or newer, and found none as: $(CANDIDATES)." \
	         "Install one, or name it: make PYTHON=/path/to/python3.12" >&2; exit 1; \
	fi; \
	set -ex; \
	$(BIN)/python -m pip --version >/dev/null 2>&1 || $$python -m venv --clear $(VENV); \
	$(BIN)/python -m pip install --quiet --force-reinstall --disable-pip-version-check "$$(sed -n 's/^\(uv==[^ ]*\).*/\1/p' requirements.lock)"

# The run-time dependencies only. They are precompiled because the demo starts several processes.
$(VENV)/.runtime: $(UV) $(PROJECTS) requirements.lock
	$(UV) pip install --quiet --compile-bytecode --python $(BIN)/python --constraints requirements.lock $(addprefix -e ,$(MEMBERS)) -e 'packages/core[cli,web]'
	@touch $@

$(VENV)/.dev: $(VENV)/.runtime pyproject.toml
	$(UV) pip install --quiet --python $(BIN)/python --requirements requirements.lock
	@touch $@
