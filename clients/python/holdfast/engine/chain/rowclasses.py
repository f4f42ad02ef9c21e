"""Finds the class of the rows that a program's functions give to a query, if the program has not named it."""

from __future__ import annotations

import dis
import inspect
from collections.abc import AsyncGenerator, AsyncIterator, Generator, Iterable, Iterator, Sequence
from types import CodeType
from typing import Any

from holdfast.changes import has_fields
from holdfast.engine.chain.graph import Input, Node
from holdfast.engine.chain.streamtypes import result_of_selector
from holdfast.engine.statecodec.typewalk import parts

_METHODS = "map", "flat_map", "process_element", "process_batch"
_COLLECTIONS = list, Sequence, Iterable, Iterator, Generator, AsyncIterator, AsyncGenerator
_DICT_DISPLAYS = "BUILD_MAP", "BUILD_CONST_KEY_MAP"


def likely_class(inputs: Sequence[Input]) -> type | None:
    """Returns the class that the values of a stream seem to have, or None. The caller must check each value."""
    found = [given.tag.type if given.tag else _emitted_by(given.node) for given in inputs]
    return found[0] if found and _is_row_class(found[0]) and all(kind is found[0] for kind in found) else None


def _is_row_class(kind: Any) -> bool:
    return isinstance(kind, type) and has_fields(kind)


def _emitted_by(node: Node) -> Any:
    """Takes a function's annotation, or else the only new class that its code names, or else the class of its input."""
    listed = next(map(type, getattr(node.source, "_collection", None) or ()), None)
    if known := node.type or node.row_type or node.annotated or listed:
        return known
    taken = likely_class(node.inputs)
    if node.follows_nodes or node.name.startswith("Filter:"):
        return taken
    given = node.function or node.deserializer
    function = next((getattr(given, name) for name in _METHODS if hasattr(given, name)), given)
    if declared := result_of_selector(function):
        kind, args = parts(declared)
        return args[0] if kind in _COLLECTIONS and args else declared
    function = getattr(function, "__func__", function)
    if not inspect.isfunction(function):
        return None
    steps = list(_instructions(function.__code__))
    named = _classes_named(function, steps)
    if candidates := named - {taken} or named:
        return candidates.pop() if len(candidates) == 1 else None
    return None if any(step.opname in _DICT_DISPLAYS for step in steps) else taken


def _instructions(code: CodeType) -> Iterator[dis.Instruction]:
    yield from dis.get_instructions(code)
    for nested in filter(inspect.iscode, code.co_consts):
        yield from _instructions(nested)


def _classes_named(function: Any, steps: list[dis.Instruction]) -> set[Any]:
    try:
        scope = {**function.__globals__, **inspect.getclosurevars(function).nonlocals}
    except ValueError:  # a variable has no value yet
        scope = function.__globals__
    return set(filter(_is_row_class, (scope.get(step.argval) for step in steps if step.opname in ("LOAD_GLOBAL", "LOAD_DEREF"))))
