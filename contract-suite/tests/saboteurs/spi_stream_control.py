"""Engines that break one promise of the stream control methods."""

from sabotage import Saboteur, arguments, nothing, primitive


async def _appends_and_commits(real, *args):
    offsets = await real.append(*args)
    await real.commit()
    return offsets


async def _first_by_time(real, stream, since):
    events = [event for event in await real.read(stream, 0, 99) if event.created_at >= since]
    return min(events, key=lambda event: event.created_at).offset if events else None


async def _highest_stored(real):
    return max([(await real.bounds(name)).last for name in await real.names("stream")], default=0)


async def _deletes_in_every_stream(real, _stream, consumer):
    streams = await real.names("stream")
    return sum([await real.delete_consumer(stream, consumer) for stream in streams]) > 0


_PATCHES = {
    "committed": primitive("append", _appends_and_commits, where="tx"),
    "count": arguments("count_events", lambda stream, after, *rest: (stream, after - 1, *rest)),
    "delete": primitive("delete_consumer", _deletes_in_every_stream),
    "issued": primitive("last_issued_offset", _highest_stored),
    "many": arguments("count_events_many", lambda ranges, limit: (sorted(ranges), limit)),
    "set": primitive("set_offset", lambda real, *args: real.save_offset(*args)),
    "since": primitive("first_offset_since", _first_by_time),
    "transaction": nothing("delete_consumer", value=True, where="tx"),
}

SABOTEURS = {f"spi.stream_control.{name}": Saboteur(patch) for name, patch in _PATCHES.items()}
