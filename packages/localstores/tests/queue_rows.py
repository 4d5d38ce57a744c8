"""Shared by the queue tests: raw SQL on a queue's file, and the payloads of messages."""

from sqlalchemy import text

from alkstore_core.sql.op import Mode

LEASE = 30_000


async def rows(queue, sql, **parameters):
    """Run SQL on the queue's own connection, and return the rows."""

    def op():
        return (yield text(sql), parameters).rows

    return await queue._file.run(Mode.WRITE, op)


async def change(queue, sql, **parameters):
    """Change the queue's file with raw SQL, as another program might."""

    def op():
        return (yield text(sql), parameters).count

    return await queue._file.run(Mode.WRITE, op)


def payloads(messages):
    """Return the payloads of messages."""
    return [message.payload for message in messages]
