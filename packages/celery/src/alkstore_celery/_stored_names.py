"""The names that this package stores. They must not change.

`docs/internals/stored-state.md` gives each key's full pattern, and says what writes, reads and
deletes it. Add a new name here and there; a test compares the two.
"""

from typing import Final

# Keys in the `KeyValues` namespace `NAMESPACE`

NAMESPACE: Final = "celery"
"""The namespace of all the keys below."""
RESULT_PREFIX: Final = "result/"
"""The state and result of a task or a group."""
CHORD_PREFIX: Final = "chord/"
"""A chord's counter, the structure of its header, and the outcomes of the header's tasks."""
BINDING_PREFIX: Final = "binding/"
"""A route from an exchange to a queue."""
REVOKED_PREFIX: Final = "revoked"
"""Covers the next two kinds, which are pruned together."""
REVOKED_IN_APP_PREFIX: Final = "revoked/"
"""A revoke that covers all the queues of an application."""
REVOKED_IN_QUEUE_PREFIX: Final = "revoked-in/"
"""A revoke that covers one queue."""
LAST_REVOKE_KEY: Final = "last-revoke"
"""Every revoke replaces this entry, so that workers need to poll only one."""
DEATH_PREFIX: Final = "death/"
"""A dead message that a worker is reporting, or has logged."""
SENT_PREFIX: Final = "sent/"
"""Shows whether the transaction in which a task was sent has committed."""

# Names that core reads too

PARAMETERS_NAMESPACE: Final = "parameters"
"""The namespace that has the names of each task's positional parameters."""
TASK_ID_HEADER: Final = "task-id"
"""The header of a kept job that has Celery's id of the task."""

# Fields of a message, which is a job's payload

CANCELLED_FIELD: Final = "alkstore_cancelled"
"""A property of the message that replaces a cancelled job: its id, enqueue time and priority."""
ERROR_FIELD: Final = "alkstore_error"
"""A property of a retry's message: the text of the error that caused it."""
REDRIVEN_FIELD: Final = "alkstore_redriven"
"""A header, which retries inherit: the Unix time of a redrive. Earlier revokes do not apply."""
UNREDACTED_FIELD: Final = "alkstore_unredacted"
"""A property with the keys `args` and `kwargs`, each only if the sender has not redacted those.

Their values have the texts to show for the application's own objects, nested by index or key.
"""
