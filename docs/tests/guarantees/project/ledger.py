"""Write rows to the application's own table."""

from sqlalchemy import text


def book(connection, name, entry):
    """Insert a row on Django's connection."""
    with connection.cursor() as cursor:
        cursor.execute("INSERT INTO ledger VALUES (%s, %s)", [name, entry])


async def book_async(tx, name, entry):
    """Insert a row in a transaction of the store."""
    insert = text("INSERT INTO ledger VALUES (:name, :entry)")
    await tx.connection.execute(insert, {"name": name, "entry": entry})
