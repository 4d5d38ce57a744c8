"""An example engine that joins transactions: the data of `dictstore` in a SQLite row."""
