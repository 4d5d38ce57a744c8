"""Describe public Python objects, and find the changes that would break their callers."""

import ast
import dis
import enum
import inspect
import itertools
import pkgutil
from inspect import Parameter

PROTOCOLS = {
    *("__aenter__", "__aexit__", "__aiter__", "__anext__", "__await__", "__call__"),
    *("__enter__", "__exit__", "__iter__", "__len__", "__next__"),
}


def members(cls):
    """Return a class's public attribute names, including those that `__init__` assigns."""
    names = set()
    for base in cls.__mro__:
        if base.__module__.startswith("alkstore"):
            names |= vars(base).keys() | inspect.get_annotations(base).keys()
            if inspect.isfunction(init := vars(base).get("__init__")):
                names |= {
                    store.argval
                    for load, store in itertools.pairwise(dis.get_instructions(init))
                    # `self._part.name = ...` assigns to another object.
                    if store.opname == "STORE_ATTR" and load.opname != "LOAD_ATTR"
                }
    return {name for name in names if not name.startswith("_") or name in PROTOCOLS}


def signature(function):
    """Return a signature without annotations; a default that is not a literal becomes None."""
    parameters = []
    for parameter in inspect.signature(function).parameters.values():
        default = parameter.default
        if default is not Parameter.empty and type(default) not in {bool, int, float, str}:
            default = None
        parameters.append(Parameter(parameter.name, parameter.kind, default=default))
    return str(inspect.Signature(parameters))


def describe(value):
    """Return the JSON description of a function, class or attribute."""
    # A `cached_property` counts as a routine, but cannot be called.
    if inspect.isroutine(value) and callable(value):
        return {"call": signature(value), "async": inspect.iscoroutinefunction(value)}
    if isinstance(value, enum.Enum):
        return {"value": value.value}
    if inspect.isclass(value):
        found = {"abstract": sorted(getattr(value, "__abstractmethods__", ()))}
        # Callers unpack named tuples, so even an optional new field breaks them.
        return found | ({"fields": list(value._fields)} if issubclass(value, tuple) else {})
    return {}


def _parse(text):
    arguments = ast.parse(f"def f{text}: pass").body[0].args
    positional = [a.arg for a in (*arguments.posonlyargs, *arguments.args)]
    keywords = {a.arg for a in (*arguments.args, *arguments.kwonlyargs)}
    defaults = dict.fromkeys(positional)
    defaults.update(zip(reversed(positional), reversed(arguments.defaults), strict=False))
    defaults.update(zip((a.arg for a in arguments.kwonlyargs), arguments.kw_defaults, strict=True))
    return arguments, positional, keywords, {k: v and ast.unparse(v) for k, v in defaults.items()}


def narrowings(old, new):
    """Yield each reason why a call that fits the old signature may not fit the new one."""
    before, old_positional, old_keywords, old_defaults = _parse(old)
    after, positional, keywords, defaults = _parse(new)
    if positional[: len(old_positional)] != old_positional:
        yield "positional parameters changed"
    if (before.vararg and not after.vararg) or (before.kwarg and not after.kwarg):
        yield "a variadic parameter was removed"
    if not after.kwarg:
        yield from (f"keyword {name} was removed" for name in sorted(old_keywords - keywords))
    for name, default in defaults.items():
        previous = old_defaults.get(name, "None")
        if default is None and previous is not None:
            yield f"{name} is now required"
        elif previous not in {None, "None", default} and default != "None":
            yield f"the default of {name} changed from {previous} to {default}"


def breaks(name, old):
    """Yield each way in which `module:name` is incompatible with its recorded description."""
    try:
        value = pkgutil.resolve_name(name)
    except (ImportError, AttributeError):
        yield "was removed"
        return
    if "members" in old and (removed := sorted(set(old["members"]) - members(value))):
        yield f"lost the members {removed}"
    new = describe(value)
    if "call" in old:
        yield from narrowings(old["call"], signature(value))
    for key in ("async", "fields", "value"):
        if key in old and old[key] != new.get(key):
            yield f"{key} changed from {old[key]} to {new.get(key)}"
    if added := sorted(set(new.get("abstract", ())) - set(old.get("abstract", ()))):
        yield f"has new abstract methods {added}"
    for base in old.get("bases", ()):
        if not issubclass(value, pkgutil.resolve_name(base)):
            yield f"is no longer a subclass of {base}"
