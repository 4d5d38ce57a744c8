"""The cached statements that save job outcomes take little memory."""

import gc
import itertools

from alkstore_postgres._ops.settling import Shape, statement

PARTS = ("endings", "records", "deletions", "follow_ups", "finished", "copies")


def test_shapes_share_their_parts():
    """The statement that saves job outcomes is built from six optional parts, and is cached for
    each combination. The combinations share their parts, so each keeps fewer than 200 further
    Python objects alive on average.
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
