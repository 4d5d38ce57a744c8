"""Every consumer gets every committed event, in the order of the offsets."""

from collections import Counter

from .history import READERS, STREAMS, Violation


def check_streams(history):
    """Yield the violations in all streams."""
    offsets = Counter(event.offset for stream in STREAMS for event in history.events(stream))
    for offset, times in offsets.items():
        if times > 1:
            yield Violation("offset issued twice", offset)
    for stream in STREAMS:
        events = history.events(stream)
        yield from _check_projection(history, events)
        yield from _check_ends(history, stream, events)
        for reader in READERS:
            yield from _check_reader(history, stream, reader, events)


def _check_projection(history, events):
    times = Counter(history.final.applied)
    for event in events:
        if times[event.id] == 0:
            yield Violation("event never applied", event)
        if times[event.id] > 1:
            yield Violation("event applied twice", event)


def _check_reader(history, stream, reader, events):
    """A reader may start again at its saved offset, but then gets exactly the following events."""
    offsets = [0, *(event.offset for event in events)]
    following = dict(zip(offsets, events, strict=False))
    trims = [trim for trim in history.calls("trim") if trim.stream == stream]
    reached = 0
    for read in history.answered("read"):
        if (read.stream, read.reader) != (stream, reader):
            continue
        if read.after > reached:
            yield Violation("saved offset ahead of its reader", read)
        after = read.after
        for offset, id_ in read.result:
            expected = following.get(after)
            while expected and expected.offset < offset and _was_trimmed(expected, trims, read):
                expected = following.get(expected.offset)
            if expected is None or (expected.offset, expected.id) != (offset, id_):
                yield Violation("event skipped, repeated or out of order", (expected, read))
            after = offset
        reached = max(reached, after)
    if reached < offsets[-1]:
        yield Violation("reader left behind", (stream, reader, reached, offsets[-1]))


def _was_trimmed(event, trims, read):
    """A killed reader's save can arrive late, and let a trim overtake the reader's successor."""
    return any(trim.start < read.end and trim.horizon >= event.offset for trim in trims)


def _check_ends(history, stream, events):
    """No event at or below the result of `end()` begins its commit after that call has returned."""
    ends = [call for call in history.answered("end") if call.stream == stream]
    ends.sort(key=lambda call: call.result)
    earliest = None  # Of the calls whose result is at or above the event's offset.
    for event in reversed(events):
        while ends and ends[-1].result >= event.offset:
            call = ends.pop()
            if earliest is None or call.end < earliest.end:
                earliest = call
        if earliest is not None and earliest.end < event.commit_start:
            yield Violation("event committed behind the end", (event, earliest))
