"""Find the store, shard and transaction that a call belongs to."""
