"""The cached statements that save job outcomes take little memory."""

import gc
import itertools

import pytest

from alkstore_postgres._ops.settling import Shape, statement

PARTS = ("endings", "records", "deletions", "follow_ups", "finished", "copies")


@pytest.mark.slow
@pytest.mark.oldest
def test_cached_statement_variants_share_their_parts():
    """The SQL statement that saves job outcomes has one variant for each combination of its
    optional clauses. To save memory, the variants share the SQLAlchemy objects for those clauses.
    Once the clauses exist, building a variant allocates fewer than 200 Python objects on average.
    """
    shapes = [
        Shape(**dict(zip(PARTS, chosen, strict=True)))
        for chosen in itertools.product([False, True], repeat=len(PARTS))
    ]
    for shape in shapes:
        statement(shape)
    gc.collect()
    before = len(gc.get_objects())
    uncached = [statement.__wrapped__(shape) for shape in shapes]
    gc.collect()
    assert (len(gc.get_objects()) - before) / len(uncached) < 200
