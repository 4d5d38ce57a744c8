"""The cached statements that save job outcomes take little memory."""

import gc
import itertools

from alkstore_postgres._ops.settling import Shape, statement

PARTS = ("endings", "records", "deletions", "follow_ups", "finished", "copies")


def test_shapes_share_their_parts():
    """Once each part exists, a new combination of parts keeps only a few more objects alive."""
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
