"""Every property has a mutant (in `saboteurs/`) that it catches."""

from __future__ import annotations

import pytest
from faults import faults_of_tables
from matrix import Matrix

pytestmark = pytest.mark.slow


def test_the_mutant_tables_are_complete():
    """Every property has its own mutant, half the mutants are stateful, and each extra failure has
    a reason.
    """
    matrix = Matrix()
    faults = faults_of_tables(matrix.table, matrix.properties)
    assert not faults, "\n".join(faults)


def test_every_mutant_applies():
    """Each function that a mutant replaces by name still exists."""
    missing = []
    for id_, saboteur in Matrix().table.items():
        try:
            with saboteur.patch.installed():
                pass
        except (AttributeError, ImportError) as error:
            missing.append(f"{id_}: {error}")
    assert not missing, "\n".join(missing)


@pytest.mark.alone
@pytest.mark.timeout(600)
def test_sampled_mutants_fail_exactly_the_listed_properties():
    """Every twentieth mutant fails its own property, and no unlisted property of the same family.
    The tox environment `saboteurs` runs them all.
    """
    matrix = Matrix()
    _, faults = matrix.run(matrix.chosen([])[::20], full=False)
    assert not faults, "\n".join(faults)


@pytest.mark.alone
@pytest.mark.timeout(600)
def test_the_model_finds_a_sample_of_the_stateful_ones():
    """The model-based properties catch at least nine in ten of a sample of the stateful mutants."""
    matrix = Matrix()
    sample = matrix.stateful(every=20)
    assert sample
    _, faults = matrix.run_model(sample)
    assert not faults, "\n".join(faults)
