"""Convert any error to text that can be stored."""

from __future__ import annotations

MAX_ERROR_BYTES = 8192


def storable_error(error: object) -> str:
    r"""Return the text of an error in a form that every engine can store.

    NUL and lone surrogates become `\x00` and `\udc80`, and the text is cut to 8,192 bytes of UTF-8
    at a character boundary. An exception reads as `ValueError: text`. If `str()` fails, the type's
    name is used, so that the job's outcome can still be saved.
    """
    # Cut by characters first, to avoid copying a huge message. That never cuts too much, because
    # each character takes at least one byte.
    text = _text_of(error)[:MAX_ERROR_BYTES].replace("\0", "\\x00")
    return text.encode("utf-8", "backslashreplace")[:MAX_ERROR_BYTES].decode("utf-8", "ignore")


def _text_of(error: object) -> str:
    if isinstance(error, str):
        return str.__str__(error)
    name = type(error).__name__
    try:
        text = str.__str__(str(error))
    except KeyboardInterrupt:
        raise
    except BaseException:  # noqa: BLE001 - a broken `__str__` must not keep the job from settling.
        return f"{name} whose text cannot be had"
    if not isinstance(error, BaseException):
        return text
    return f"{name}: {text}" if text else name
