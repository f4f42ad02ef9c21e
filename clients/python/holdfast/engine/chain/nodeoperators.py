"""Built-in operators that the nodes run for the program (docs/internals/protocol.md, 16.10). This module contains none of the
operators' logic."""

from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.edgecodec.crossing import Crossing, Typed
from holdfast.engine.statecodec.codec import chunked, chunks

from .graph import Graph, Input, Node


@dataclasses.dataclass(frozen=True)
class BuiltInCall:
    """A call of a built-in operator."""

    name: str
    properties: Mapping[str, str]
    windows: job.OperatorDefinition | None = None  # set for an operator on windows
    fields: Sequence[Callable[[Any], bytes]] = ()  # each returns a field that is sent with a value
    result: Callable[[Any, list[bytes]], Any] | None = None  # builds a result from a value and its fields; None emits the value


class _Records(Typed):
    """Encodes the records of a built-in operator. Each record is a list that holds a value and the fields extracted from that
    value.
    """

    def __init__(self, uid: str, call: BuiltInCall, values: Crossing) -> None:
        super().__init__(uid, bytes)
        self._call, self._values = call, values
        self.hold, self.give = self._encode, self._decode

    def _encode(self, value: Any) -> bytes:
        _, encoded = self._values.pack([self._values.hold(value)])
        return chunked([encoded, *(field(value) for field in self._call.fields)])

    def _decode(self, record: bytes) -> Any:
        encoded, *fields = (element for _, element in chunks(record, False, 1))
        (held,) = self._values.unpack([len(encoded)], encoded)
        value = self._values.give(held)
        return value if self._call.result is None else self._call.result(value, fields)


def add_built_in(env: Graph, inputs: Iterable[Input], call: BuiltInCall, values: Crossing, uid: str) -> tuple[Node, Node]:
    """Adds a built-in operator with keyed inputs, and a second operator that decodes the results. Returns both operators.
    `values` encodes the program's values."""
    named_after = "" if uid else call.name
    uid = uid or env.free_uid(call.name)
    records = _Records(uid, call, values)
    node = Node(uid, f"{call.name.capitalize()}: {uid}", named_after=named_after, starts_chain=True)
    node.built_in = job.BuiltIn(name=call.name, properties={**call.properties, "type": values.type_name})
    node.flow.definition = call.windows or job.OperatorDefinition(kind=job.OPERATOR_KIND_BUILT_IN)
    env.add(node).read(dataclasses.replace(given, partitioning=job.PARTITIONING_HASH, crossing=records) for given in inputs)
    taker = env.add(Node(f"{uid}-output", f"Map: {uid}-output", starts_chain=True))
    taker.read([Input(node, crossing=records)])
    taker.build = lambda task, given, behind: taker.connect(task, None)
    return node, taker


def settle_built_ins(nodes: Iterable[Node]) -> None:
    """Copies each built-in operator's uid and settings to the operator that decodes the built-in operator's results."""
    for node in nodes:
        if node.built_in is None:
            continue
        ((taker, _),) = node.consumers
        taker.uid, taker.name = f"{node.uid}-output", f"Map: {node.uid}-output"
        taker.parallelism, taker.max_parallelism = node.parallelism, node.max_parallelism
        taker.ends_chain, taker.errors = node.ends_chain, node.errors
