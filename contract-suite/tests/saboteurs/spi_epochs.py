"""Engines that break one promise about epochs."""

from sabotage import Saboteur, nothing, primitive, result

_PATCHES = {
    "claims": result("claim_many", lambda claimed: claimed._replace(epoch="stale")),
    "decline": primitive("add_records_in", lambda real, epoch, writes: real.add_records(writes)),
    "read": primitive("read_epoch", lambda real: str(id(real.engine))),
    "records": nothing("put_records_in", value=True),
    # The engine has an epoch, but its `settle` ignores it.
    "settle": nothing("read_epoch", value="1"),
}

SABOTEURS = {f"spi.epochs.{name}": Saboteur(patch) for name, patch in _PATCHES.items()}
