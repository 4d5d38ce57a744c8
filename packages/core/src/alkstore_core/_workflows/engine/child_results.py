"""Decode the results that a `gather` or `call` has saved."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from alkstore_core._codec.descriptions import add_zones, restore
from alkstore_core._tasks.definition.annotations import codec_of, return_codec
from alkstore_core._workflows.engine.added_defaults import decode_complete
from alkstore_core.errors import CodecError

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping

    from alkstore_core._workflows.engine.checkpoint import Checkpoint


def decode_results(
    point: Checkpoint,
    saved: dict[str, Any],
    names: list[str],
    functions: Mapping[str, Callable[..., Any]],
) -> list[Any]:
    """Return each child's result, or `None` if it has failed. `names` has the task of each."""
    codecs = {name: return_codec(function) for name, function in functions.items()}
    succeeded = {
        index: codecs.get(name) or codec_of(Any)
        for index, name in enumerate(names)
        if str(index) not in saved["failed"]
    }

    def decode(fields: dict[str, Any]) -> list[Any]:
        results, described = list(fields["value"]), fields.get("unset") or {}
        for index, codec in succeeded.items():
            unset = described.get(str(index))
            try:
                results[index] = restore(codec.decode_checkpoint(results[index], unset), unset)
            except CodecError as error:
                problem = f"cannot decode the result of task {names[index]!r}: {error}"
                raise CodecError(problem) from None
        return results

    def encode(results: list[Any]) -> tuple[str, dict[str, Any]]:
        texts, described = ["null"] * len(results), {}
        for index, codec in succeeded.items():
            texts[index] = codec.encode(result := results[index])
            if unset := add_zones(codec.describe(result), result, texts[index]):
                described[str(index)] = unset
        return f"[{','.join(texts)}]", {"unset": described}

    try:
        decoded: list[Any] = decode_complete(point, saved, decode, encode)
    except CodecError as error:
        point.mismatch(str(error))
    return decoded
