"""How a program declares keyed state. Names and meanings are those of PyFlink."""

from __future__ import annotations

import dataclasses
import inspect
from collections.abc import Callable, Mapping
from typing import Any

from ._proto import job_pb2 as job
from .engine.state.workingcopy import Elements, Entries, Table, Values, WorkingCopy
from .engine.statecodec.codec import SCALARS, Codec
from .engine.statecodec.keys import map_keys
from .engine.statecodec.migration import Migrate, Migrations
from .engine.statecodec.stateschema import schema_of_map
from .errors import JobProgramError, StateError
from .state import AggregatingState, HeldValueState, IntState, ListState, MapState, ReducingState, TextState, ValueState
from .ttl import StateTtlConfig


def check_call(name: str, function: Callable[..., Any], *args: str, **named: Any) -> None:
    """Rejects a function whose signature does not fit the way it will be called, before any record arrives."""
    try:
        signature = inspect.signature(function)
    except (TypeError, ValueError):  # some functions written in C have none
        return
    try:
        signature.bind(*args, **named)
    except TypeError as error:
        raise JobProgramError(f"{name} is called with ({', '.join((*args, *named))}): {error}") from None


@dataclasses.dataclass(frozen=True)
class StateDescriptor:
    """Declares a state. The operator identifies the state by `name`, which must be unique within the operator.

    `type` is int (64 bits), float, str, bytes, bool, a class of protobuf messages, or any other type whose values can be kept: a
    dataclass, a model of pydantic, `dict[int, list[Decimal]]` and so on (docs/guides/state.md). If the type is dict or list, or
    is omitted, each value keeps the type that it was stored with.

    When the type changes, `renamed` maps the current names of fields and classes to their former names. `type_version` is the
    program's own version number of the type, and `migrate` converts older values to the current type. The parameter of `migrate`
    must be annotated with the old type:

        def in_euros(cents: int) -> float:
            return cents / 100

        ValueStateDescriptor("total", float, type_version=1, migrate=in_euros)

    `migrate={0: from_first, 1: from_second}` names a function for each older version. Keep these functions for as long as old
    values may exist. Each old value is converted when it is read, and written again when the value changes."""

    name: str
    type: Any = None
    _: dataclasses.KW_ONLY
    ttl: StateTtlConfig | None = None
    type_version: int = 0
    migrate: Migrate = None
    renamed: Mapping[str, str] | None = None
    kind = job.STATE_KIND_VALUE

    def proto(self) -> job.StateDescriptor:
        if not self.name:
            raise JobProgramError("a state needs a name")
        spec = job.StateDescriptor(name=self.name, kind=self.kind)
        self._migrations().declare(spec)
        if self.ttl is not None:
            if self.ttl.ttl_ms < 1:
                raise JobProgramError(f"state {self.name!r}: a TTL must be at least one millisecond, but is {self.ttl.ttl}")
            update_type, visibility = self.ttl.update_type.name, self.ttl.state_visibility.name
            spec.ttl.CopyFrom(job.StateTtl(
                ttl_ms=self.ttl.ttl_ms, update_type=f"TTL_UPDATE_TYPE_{update_type}", visibility=f"TTL_VISIBILITY_{visibility}"
            ))
        return spec

    def _migrations(self) -> Migrations:
        return Migrations(f"state {self.name!r}", self.type, self.type_version, self.migrate, self.renamed)

    def codec(self) -> Codec:
        return self._migrations().codec

    def table_kind(self) -> Any:
        return Values(self.codec(), self.ttl is not None)

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        """Returns the state object that a function uses."""
        raise NotImplementedError


@dataclasses.dataclass(frozen=True)
class ValueStateDescriptor(StateDescriptor):
    """Declares one value per key; keys without one have the `default`."""

    default: Any = None

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        codec: Codec = table.kind.codec
        constant, default = self._default(codec)
        if constant and codec.type not in (None, bytes) and self.ttl is None:
            return {int: IntState, str: TextState}.get(codec.type, ValueState)(table, copy, None, self.default)
        return HeldValueState(table, copy, self.ttl, default)

    def _default(self, codec: Codec) -> tuple[bool, Callable[[], Any]]:
        """Returns whether all keys can share one default, and a function that creates the default for a key. A mutable default
        cannot be shared."""
        default = self.default
        if callable(default):
            check_call(f"state {self.name!r}: default=", default)
            return False, default
        if default is None or type(default) in SCALARS:
            return True, lambda: default
        try:
            held = codec.hold(default)
            return False, lambda: codec.give(held)
        except StateError as error:
            if getattr(default, "__hash__", None) is None:
                raise JobProgramError(f"{error}; that value is the state's default") from None
            return True, lambda: default


@dataclasses.dataclass(frozen=True)
class ListStateDescriptor(StateDescriptor):
    """Declares a list per key. `type` is the type of the elements, each of at most 128 KiB."""

    kind = job.STATE_KIND_LIST

    def table_kind(self) -> Any:
        return Elements(self.codec(), self.ttl is not None)

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        return ListState(table, copy, self.ttl)


@dataclasses.dataclass(frozen=True)
class MapStateDescriptor(StateDescriptor):
    """Declares a map per key of the stream. `type` is the type of the map's values, and `key_type` is str, bytes, int, float or
    bool. An entry may be at most 128 KiB."""

    key_type: Any = str
    kind = job.STATE_KIND_MAP

    def proto(self) -> job.StateDescriptor:
        spec = super().proto()
        spec.map_key_type = map_keys(f"state {self.name!r}", self.key_type).name
        spec.schema = schema_of_map(self.key_type, spec.schema)
        return spec

    def table_kind(self) -> Any:
        return Entries(self.codec(), self.ttl is not None)

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        return MapState(table, copy, self.ttl, map_keys(f"state {self.name!r}", self.key_type))


@dataclasses.dataclass(frozen=True)
class ReducingStateDescriptor(StateDescriptor):
    """Declares a state that uses `reduce(a, b)` to combine all the values added to it."""

    reduce: Callable[[Any, Any], Any] = None  # type: ignore[assignment]
    kind = job.STATE_KIND_REDUCING

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        if self.reduce is None:
            raise JobProgramError(f"state {self.name!r} needs a function: pass it as reduce=")
        reduce = getattr(self.reduce, "reduce", self.reduce)
        check_call(f"state {self.name!r}: reduce=", reduce, "a", "b")
        return ReducingState(HeldValueState(table, copy, self.ttl), reduce)


@dataclasses.dataclass(frozen=True)
class AggregatingStateDescriptor(StateDescriptor):
    """Declares a state that keeps the accumulator of an AggregateFunction; `type` is the type of the accumulator."""

    aggregate: Any = None
    kind = job.STATE_KIND_AGGREGATING

    def open(self, table: Table, copy: WorkingCopy) -> Any:
        if self.aggregate is None:
            raise JobProgramError(f"state {self.name!r} needs a function: pass it as aggregate=")
        check_call(f"state {self.name!r}: create_accumulator of aggregate=", self.aggregate.create_accumulator)
        return AggregatingState(HeldValueState(table, copy, self.ttl), self.aggregate)
