"""Queries in a program. The program only declares them, and the nodes plan and run them (docs/internals/protocol.md, 16.15)."""

from __future__ import annotations

import dataclasses
import logging
from collections.abc import Mapping, Sequence
from datetime import timedelta
from typing import Any

from ._proto import job_pb2 as job
from .changes import Change, changed_type
from .connectors.connectorsink import SerializedRow
from .connectors.formats import properties_of
from .connectors.postgres import PostgresSource
from .datastream import DataStream, _Returned, _same, operate
from .engine.chain.graph import Graph, Input, Node
from .engine.chain.resultflow import is_provisional
from .engine.chain.rowclasses import likely_class
from .engine.edgecodec.crossing import Typed
from .engine.rowcodec.columns import columns_of, row_type_of
from .engine.rowcodec.rowforms import branches_of
from .engine.rowcodec.rows import reader_of
from .engine.rowcodec.rowvalues import to_json, to_row
from .engine.statecodec.typewalk import parts
from .engine.transport.sinks import ProducerRecord
from .errors import JobProgramError

Key = str | Sequence[str] | None

log = logging.getLogger("holdfast")


@dataclasses.dataclass(frozen=True)
class SqlInput:
    """A stream as a table of a query, for `env.sql`. A stream that needs none of these options can be given as it is."""

    stream: DataStream
    type: Any = None
    """The class of the values, such as `Order` or `Change[Order]`. By default it is the type of the stream."""
    key: Key = None
    """The fields of the primary key, which changes need. With a key, a plain row replaces the earlier row of its key."""
    event_time: str | None = None
    """The field that equals the timestamp of each record, so that windows of that field close."""


def to_upsert(change: Change[Any]) -> ProducerRecord:
    """The serializer that applies changes to a compacted Kafka topic. The record has the key of the change and the new row, both
    as JSON. A delete becomes a tombstone."""
    key = None if change.key is None else SerializedRow(to_json(change.key))
    return ProducerRecord(None if change.after is None else SerializedRow(to_row(change.after)), key)


class _Rows(Typed):
    """Encodes values as rows for a query, and decodes its results."""

    def __init__(self, uid: str, result: Any = None) -> None:
        super().__init__(uid, bytes)
        self.hold, self.give = to_row, reader_of(result).read


class _CheckedRows(_Rows):
    """Encodes values whose class has only been inferred. A value of another class would become a row of nulls."""

    def __init__(self, uid: str, kind: type) -> None:
        super().__init__(uid)
        self.hold, self._kind = self._checked_row, kind

    def _checked_row(self, value: Any) -> Any:
        if type(value) is not self._kind:
            raise JobProgramError(
                f"a query expected {self._kind.__name__}, but got {type(value).__name__}: write SqlInput(stream, Order)"
            )
        return to_row(value)


def add_query(env: Graph, text: str, result: Any, key: Key, uid: str, tables: Mapping[str, DataStream | SqlInput]) -> DataStream:
    """Adds a query with its inputs, and returns its results."""
    uid = uid or env.free_uid("sql")
    inputs = [Input(_add_input(env, f"{uid}-from-{name}", name, table)) for name, table in tables.items()]
    query = _declare(env, uid, "sql", {"text": text, "key": key, **_described(result)}, inputs)
    results = operate(env, "Map", _same, f"{uid}-output", [Input(query, crossing=_Rows(uid, result))])
    results._node.starts_chain = True
    results._node.row_type = result
    return _Returned(results, query)


def _described(type_: Any) -> dict[str, Any]:
    changes = parts(type_)[0] is Change
    return {"columns": row_type_of(changed_type(type_) if changes else type_), "changes": changes}


def _declare(env: Graph, uid: str, name: str, properties: dict[str, Any], inputs: list[Input]) -> Node:
    declared = job.Operator(built_in=job.BuiltIn(name=name, properties=properties_of(properties, None)))
    node = env.add(Node(uid, f"SQL: {uid}", elsewhere=declared, starts_chain=True))
    node.read(inputs)
    return node


def _add_input(env: Graph, uid: str, name: str, given: DataStream | SqlInput) -> Node:
    table = given if isinstance(given, SqlInput) else SqlInput(given)
    stream = table.stream
    if not isinstance(stream, DataStream):
        raise JobProgramError(f"the input {name!r} of a query must be a stream, not {stream!r:.100}: see from_source")
    source = stream._node.source
    if isinstance(source, PostgresSource) and source.emits_changes() and len(stream._inputs) == 1:
        stream._node.queried = True
        login = {f"source.{option}": value for option, value in source.properties.items()}
        return _declare(env, uid, "sql-input", {"name": name, "table": ", ".join(source.paths), **login}, [])
    listed = next(map(type, _collection_of(stream._node) or ()), None)
    type_ = table.type or stream._type() or stream._annotated() or listed
    inferred = None if type_ else likely_class(stream._inputs)
    type_ = type_ or inferred
    _warn_of_durations(name, type_)
    properties = _described(type_)
    if not properties["columns"]:
        raise JobProgramError(f"the input {name!r} of a query needs the class of its rows: write SqlInput(stream, Order)")
    bounded = all(_is_of_collections(part.node) for part in stream._inputs)
    properties |= {"name": name, "key": table.key, "event-time": table.event_time, "bounded": bounded}
    if any(map(is_provisional, stream._inputs)):
        stream = stream.final(uid=f"{uid}-final")
    edges = [
        Input(part.node, tag=part.tag, crossing=_CheckedRows(uid, inferred) if inferred else _Rows(uid))
        for part in stream._inputs
    ]
    return _declare(env, uid, "sql-input", properties, edges)


def _warn_of_durations(name: str, type_: Any) -> None:
    for column in columns_of(changed_type(type_) or type_):
        if timedelta in branches_of(column.hint):
            log.warning("a query sees the duration %s.%s as text; cast it to interval to compare or sort it", name, column.name)


def _collection_of(node: Node) -> list[Any] | None:
    return getattr(node.source, "_collection", None)


def _is_of_collections(node: Node) -> bool:
    """Reports whether all values of an operator come from lists. The nodes cannot see that such a source ends."""
    seen, left = {node}, [node]
    while left:
        node = left.pop()
        if not node.inputs and _collection_of(node) is None:
            return False
        before = {given.node for given in node.inputs} - seen
        seen |= before
        left += before
    return True


def without_queried_sources(nodes: Sequence[Node]) -> list[Node]:
    """Returns the operators without the sources that only queries read, which follow their tables by themselves."""
    unread = set()
    for source in nodes:
        if source.queried and not (records := source.consumers[0][0]).consumers:
            unread |= {source, records}
    return [node for node in nodes if node not in unread]
