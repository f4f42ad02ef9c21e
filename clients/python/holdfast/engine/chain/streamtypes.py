"""What the annotations of a program say about the values of its streams, and the mistakes that they reveal."""

from __future__ import annotations

import dataclasses
import difflib
import dis
import inspect
import typing
from collections.abc import Generator, Iterable, Iterator
from types import NoneType, UnionType
from typing import Any

from holdfast.changes import Change, changed_type, has_fields
from holdfast.engine.statecodec.typewalk import parts
from holdfast.errors import JobProgramError

BOOKKEEPING = "RESUME", "NOP", "PUSH_NULL", "COPY_FREE_VARS", "MAKE_CELL", "EXTENDED_ARG"  # instructions without a source text


def _annotations(function: Any) -> dict[str, Any]:
    """Returns the annotations of a plain function, or none if they cannot be evaluated."""
    try:
        return typing.get_type_hints(function) if inspect.isroutine(function) else {}
    except Exception:  # such as the name of a local class
        return {}


def _without_none(type_: Any) -> Any:
    others = [one for one in typing.get_args(type_) if one is not NoneType]
    return others[0] if typing.get_origin(type_) in (typing.Union, UnionType) and len(others) == 1 else type_


def result_of(function: Any) -> Any:
    """Returns the declared type of the results of a function or class, or None."""
    return function if isinstance(function, type) and has_fields(function) else _annotations(function).get("return")


def result_of_selector(function: Any) -> Any:
    """Returns the type of the keys that a function returns, as far as its annotation or its code shows, or None."""
    return _without_none(result_of(function)) or _constructed(function)


def result_of_join(function: Any) -> Any:
    """Returns the type of the values that a join's function returns or yields, or None."""
    declared = _without_none(result_of(function))
    kind, args = parts(declared)
    return args[0] if kind in (Iterator, Iterable, Generator) and args else declared or _constructed(function)


def _constructed(function: Any) -> Any:
    """Returns the class if a function is nothing but a call of that class, as in `lambda a, b: Joined(a.id, b.name)`."""
    if not inspect.isfunction(function):
        return None
    steps = [step for step in dis.get_instructions(function) if step.opname not in BOOKKEEPING]
    names = [step.opname for step in steps]
    calls = [name.startswith("CALL") for name in names]
    if names[0] not in ("LOAD_GLOBAL", "LOAD_DEREF") or len(names) < 3 or not calls[-2] or names.count("RETURN_VALUE") != 1:
        return None
    for used, name in zip([True, *calls[1:]], names[1:]):  # the class or the result of a call may be used in another way
        if used and name in ("LOAD_ATTR", "LOAD_METHOD") or name.startswith(("STORE_", "POP_TOP", "YIELD")):
            return None
    cells = dict(zip(function.__code__.co_freevars, function.__closure__ or ()))
    name = steps[0].argval
    try:
        kind = cells[name].cell_contents if name in cells else function.__globals__.get(name)
    except ValueError:  # the variable has no value yet
        return None
    return kind if isinstance(kind, type) and has_fields(kind) else None


def as_dataclass(type_: Any) -> Any:
    """Returns the type if it is a dataclass. No such value can be stored without its type, so using the type changes no state."""
    return type_ if isinstance(type_, type) and dataclasses.is_dataclass(type_) and type_ is not Change else None


def table_row(declared: Any, annotated: Any, function: Any, keyed: bool) -> Any:
    """Returns the type of the rows of a table, or None. `declared` and `annotated` are types of the table's stream, and
    `function` is the join's function. Annotations count only for classes with fields, because other rows may already be stored
    without a type."""
    if changed_type(declared):
        return changed_type(declared)
    values = declared or annotated
    kind, args = parts(values)
    candidates = (
        changed_type(values), values if keyed else None, args[1] if kind is tuple and len(args) == 2 else None,
        _second_parameter(function),
    )
    return next(filter(has_fields, map(_without_none, candidates)), None)


def _second_parameter(function: Any) -> Any:
    annotations = _annotations(function)
    names = list(inspect.signature(function).parameters) if annotations else []
    return annotations.get(names[1]) if len(names) > 1 else None


def check_field(what: str, type_: Any, field: Any) -> None:
    """Refuses the name of a field that the dataclass or NamedTuple `type_` does not have."""
    if not isinstance(field, str) or not isinstance(type_, type) or not has_fields(type_):
        return
    names = list(getattr(type_, "_fields", ()) or getattr(type_, "__dataclass_fields__", ()))
    if field in names or hasattr(type_, field) or hasattr(type_, "__post_init__") or hasattr(type_, "__getattr__"):
        return
    if type.__subclasses__(type_):  # the values may have more fields
        return
    near = difflib.get_close_matches(field, names, 1)
    advice = f"did you mean {near[0]!r}?" if near else f"its fields are {', '.join(names)}"
    raise JobProgramError(f"{what} names the field {field!r}, which {type_.__name__} does not have; {advice}")
