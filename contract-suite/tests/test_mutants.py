"""Every property has a mutant (in `saboteurs/`) that it catches."""

from __future__ import annotations

import pytest
from faults import faults_of_tables
from matrix import Matrix

pytestmark = pytest.mark.slow


def test_the_mutant_tables_are_complete():
    """Every property of the real contract suite has its own mutant (a deliberate engine fault), and
    `faults_of_tables` finds no mistake in the tables that define them.
    """
    matrix = Matrix()
    faults = faults_of_tables(matrix.table, matrix.properties)
    assert not faults, "\n".join(faults)


def test_every_mutant_applies():
    """Each mutant (a deliberate engine fault) patches some code by name. Every mutant can be
    installed, which shows that the code it names still exists.
    """
    missing = []
    for id_, saboteur in Matrix().table.items():
        try:
            with saboteur.patch.installed():
                pass
        except (AttributeError, ImportError) as error:
            missing.append(f"{id_}: {error}")
    assert not missing, "\n".join(missing)


@pytest.mark.alone
@pytest.mark.repeat
@pytest.mark.timeout(600)
def test_sampled_mutants_fail_exactly_the_listed_properties():
    """Every twentieth mutant (a deliberate engine fault) is run against the contract properties
    in its own area, such as `locks.*`. Each mutant breaks exactly the properties in that area
    that it declares.
    """
    matrix = Matrix()
    _, faults = matrix.run(matrix.chosen([])[::20], full=False)
    assert not faults, "\n".join(faults)


@pytest.mark.alone
@pytest.mark.repeat
@pytest.mark.timeout(600)
def test_the_model_finds_most_mutants_that_need_several_calls():
    """Some mutants (deliberate engine faults) show only after a sequence of calls. For a sample of
    these, random calls are made on the faulty engine and compared with the reference model. At
    least nine in ten of the mutants are caught.
    """
    matrix = Matrix()
    sample = matrix.stateful(every=20)
    assert sample
    _, faults = matrix.run_model(sample)
    assert not faults, "\n".join(faults)
