"""The accumulators of a window's aggregates, in memory and in state."""

from __future__ import annotations

import operator
from collections.abc import Callable, Sequence
from functools import partial, reduce
from types import NoneType
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.aggregates import Average, Count, Max, Min, Reduced, Sum, ToBothLists, ToList
from holdfast.engine.statecodec.codec import INT64, UNTYPED, Codec, codec_of, same
from holdfast.engine.statecodec.exactjson import dumps, loads
from holdfast.functions import default_name

KINDS = {
    Count: "count", Sum: "sum", Min: "min", Max: "max", Average: "average", Reduced: "reduce", ToList: "values",
    ToBothLists: "values",
}
FOLDS: dict[str, Callable[[list[Any]], Any]] = {"sum": partial(reduce, operator.add), "min": min, "max": max}
PARTIAL = ...
"""Stands for a named accumulator that has missed values, because a later version of the program added it. Its result is None."""


class Accumulator:
    """The accumulator of one aggregate. In memory it has an immutable "held" form: numbers and strings stay as they are, and
    everything else is encoded as for state. None means that there is no value yet."""

    add: Callable[[Any, Any], Any]
    merge: Callable[[Any, Any], Any]
    result: Callable[[Any], Any]

    def __init__(self, aggregate: Any, type_: Any) -> None:
        self.kind, self._aggregate = KINDS.get(type(aggregate), "aggregate"), aggregate
        self.codec = _codec(self.kind, aggregate, type_)
        self.combines = self.kind in ("count", "average") or self.kind in FOLDS and type_ in UNTYPED  # has `add_rows`
        hold, give = self.codec.hold, self.codec.give
        if self.kind in ("count", "values"):
            self.add, self.merge, self.result = (lambda _, held: (held or 0) + 1), operator.add, same
            return

        def add(value: Any, held: Any) -> Any:
            return hold(aggregate.add(value, aggregate.create_accumulator() if held is None else give(held)))

        self.add, self.merge = add, lambda a, b: hold(aggregate.merge(give(a), give(b)))
        self.result = lambda held: aggregate.get_result(give(held))

    def column(self, values: list[Any]) -> list[Any] | None:
        """Returns the part of each value that is aggregated. Raises TypeError unless all those parts are plain numbers or None.
        """
        if self.kind == "count":
            return None
        numbers = list(map(self._aggregate._of, values))
        if not {int, float, NoneType}.issuperset(map(type, numbers)):
            raise TypeError("only plain numbers can be combined in this aggregate")
        return [None if number is None else float(number) for number in numbers] if self.kind == "average" else numbers

    def add_rows(self, column: Any, rows: list[int], held: Any) -> Any:
        """Adds some rows of a column one at a time, so that floats give exactly the same result as with `add`."""
        if column is None:
            return (held or 0) + len(rows)
        numbers = [number for row in rows if (number := column[row]) is not None]
        if self.kind == "average":
            total, count = held or (0.0, 0)
            return reduce(operator.add, numbers, total), count + len(numbers)
        before = None if held is None else self.codec.give(held)
        if before is not None:
            numbers.insert(0, before)
        return self.codec.hold(FOLDS[self.kind](numbers) if numbers else None)


def _codec(kind: str, aggregate: Any, type_: Any) -> Codec:
    """Returns the codec that converts an accumulator into its held form, and that form into bytes."""
    if kind in ("count", "values"):
        return INT64
    if kind == "average":
        return Codec("json", lambda held: dumps(_mean(held)).encode(), lambda data: _of_mean(loads(data)))
    codec = codec_of(type_, f"the accumulator of {default_name(aggregate) or 'a window'}")
    if codec.name != "json" or type_ not in UNTYPED:
        return codec

    def hold(value: Any) -> Any:
        kind = type(value)
        if kind is float or kind is int and -(1 << 63) <= value < 1 << 63 or kind is str and value.isascii():
            return value
        return codec.hold(value)

    def encode(held: Any) -> bytes:
        return held if type(held) is bytes else b"%d" % held if type(held) is int else codec.hold(held)

    return Codec("json", encode, same, hold, lambda held: codec.give(held) if type(held) is bytes else held)


def _mean(held: Sequence[Any]) -> dict[str, Any]:
    return {"sum": held[0], "count": held[1]}


def _of_mean(stored: dict[str, Any]) -> tuple[float, int]:
    return float(stored["sum"]), stored["count"]


class Accumulators:
    """The aggregates of a window: either a single unnamed aggregate, or any number of named ones. Named accumulators are held as
    a list in the program's order. The named accumulators are stored as a JSON object keyed by name and kind, so that a new
    program version may reorder, add and remove aggregates."""

    def __init__(self, aggregates: Sequence[Any], type_: Any, names: Sequence[str]) -> None:
        self._parts, self._names = [Accumulator(aggregate, type_) for aggregate in aggregates], names
        self.add: Callable[[Any, Any], Any]
        self.merge: Callable[[Any, Any], Any]
        self.result: Callable[[Any], Any]
        self.combines = all(part.combines for part in self._parts)
        self.merges = all(part.kind not in ("aggregate", "values") for part in self._parts)  # the program's own may lack `merge`
        self.stored_type = None if all(part.kind in ("count", "values", "average") for part in self._parts) else type_
        self.only_counts = not names and self._parts[0].kind == "count"
        if names:
            self._labels = [f"{name}:{part.kind}" for name, part in zip(names, self._parts)]
            self._json = codec_of(None, "the accumulators of a window")
            self.add, self.merge, self.result = self._add_each, self._merge_each, self._result_each
            self.codec = Codec("named", self._encode, self._decode)
        else:
            (only,) = self._parts
            self.add, self.merge, self.result, self.codec = only.add, only.merge, only.result, only.codec

    def definitions(self) -> list[job.AggregateDefinition]:
        return [job.AggregateDefinition(name=name, kind=part.kind) for name, part in zip(self._names or [""], self._parts)]

    def adder(self, values: list[Any]) -> Callable[[list[int], Any], Any]:
        """Returns a function that adds the values at the given indexes to the held accumulators."""
        adds = [partial(part.add_rows, part.column(values)) for part in self._parts]
        if not self._names:
            return adds[0]
        empty = [None] * len(adds)
        return lambda rows, held: [one if one is PARTIAL else add(rows, one) for add, one in zip(adds, held or empty)]

    def whole(self, parts: list[Any]) -> Any:
        """Returns the result of a window from the held accumulators of its parts."""
        return self.result(parts[0] if len(parts) == 1 else reduce(self.merge, parts))

    def shown(self, held: Any) -> Any:
        """Returns an accumulator in the form that the program uses, for inclusion in a dead letter."""
        if not self._names:
            return self._parts[0].codec.give(held)
        found = zip(self._names, self._parts, held)
        return {name: part.codec.give(one) for name, part, one in found if one is not PARTIAL}

    def of_former(self, held: Any) -> Any:
        """Converts accumulators that earlier releases stored. Those releases stored aggregates by position, so the accumulators
        are matched to this program's aggregates in order.
        """
        if not self._names:
            return held
        return [held] if len(self._parts) == 1 else [*held, *[PARTIAL] * len(self._parts)][: len(self._parts)]

    def _add_each(self, value: Any, held: list[Any] | None) -> list[Any]:
        found = zip(self._parts, held or [None] * len(self._parts))
        return [one if one is PARTIAL else part.add(value, one) for part, one in found]

    def _merge_each(self, these: list[Any], those: list[Any]) -> list[Any]:
        return [PARTIAL if a is PARTIAL or b is PARTIAL else part.merge(a, b) for part, a, b in zip(self._parts, these, those)]

    def _result_each(self, held: list[Any]) -> list[Any]:
        return [None if one is PARTIAL else part.result(one) for part, one in zip(self._parts, held)]

    def _encode(self, held: list[Any]) -> bytes:
        found = zip(self._labels, self._parts, held)
        return self._json.hold({
            label: _mean(one) if part.kind == "average" else part.codec.give(one)
            for label, part, one in found if one is not PARTIAL
        })

    def _decode(self, data: bytes) -> list[Any]:
        stored = self._json.give(data)
        return [
            PARTIAL if label not in stored else (_of_mean if part.kind == "average" else part.codec.hold)(stored[label])
            for label, part in zip(self._labels, self._parts)
        ]
