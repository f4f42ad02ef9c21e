"""Savepoints that a program reads and writes, against a node that keeps what it is sent. docs/guides/state.md runs them on a cluster."""

from concurrent import futures
from dataclasses import dataclass, make_dataclass
from datetime import date, datetime, timedelta, timezone

import grpc
import pytest

from holdfast import ListStateDescriptor, MapStateDescriptor, StateTtlConfig, ValueStateDescriptor, savepoint
from holdfast._proto import state_pb2 as pb
from holdfast.engine.statecodec.codec import SCALARS
from holdfast.errors import HoldfastError, StateError

HOUR = StateTtlConfig(timedelta(hours=1))


class Node:
    """Reads back what was written, in messages of three entries."""

    def __init__(self):
        self.changes, self.entries, self.begins, self.requests = [], [], [], []
        self.refuses = ""
        self.server = grpc.server(futures.ThreadPoolExecutor(4))
        self.server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("holdfast.v1.StateService", {
            "DescribeSnapshot": grpc.unary_unary_rpc_method_handler(
                lambda _request, _context: pb.DescribeSnapshotResponse(),
                pb.DescribeSnapshotRequest.FromString, pb.DescribeSnapshotResponse.SerializeToString,
            ),
            "ReadSnapshot": grpc.unary_stream_rpc_method_handler(
                self._read, pb.ReadSnapshotRequest.FromString, pb.ReadSnapshotResponse.SerializeToString
            ),
            "WriteSnapshot": grpc.stream_unary_rpc_method_handler(
                self._write, pb.WriteSnapshotRequest.FromString, pb.WriteSnapshotResponse.SerializeToString
            ),
        })])
        self.address = f"127.0.0.1:{self.server.add_insecure_port('127.0.0.1:0')}"
        self.server.start()

    def _read(self, request, _context):
        self.requests.append(request)
        entries = [e for part in self.entries if part.state_name == request.state_name for e in part.entries]
        for at in range(0, len(entries), 3):
            yield pb.ReadSnapshotResponse(entries=entries[at : at + 3])

    def _write(self, messages, context):
        for message in messages:
            if self.refuses:
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, self.refuses)
            part = message.WhichOneof("part")
            {"begin": self.begins, "operator": self.changes, "entries": self.entries}[part].append(getattr(message, part))
        return pb.WriteSnapshotResponse(path="file:///new")


@pytest.fixture
def node():
    node = Node()
    yield node
    node.server.stop(0)


@dataclass
class Price:
    cents: int
    currency: str


def in_euros(cents: int) -> Price:
    return Price(cents, "EUR")


STATES = [
    (ValueStateDescriptor("text", str), str, [("a", "x"), ("b", "")]),
    (ValueStateDescriptor("price", Price, type_version=1, migrate=in_euros), int, [(1, Price(5, "EUR")), (-2, Price(0, "USD"))]),
    (ListStateDescriptor("visits", int, ttl=HOUR), str, [("a", 1), ("a", 2), ("b", 3)]),
    (MapStateDescriptor("pages", str, key_type=int), bytes, [(b"\xff", 1, "x"), (b"", 2, "y")]),
]


@pytest.mark.parametrize("state, key_type, entries", STATES, ids=lambda x: getattr(x, "name", ""))
def test_what_is_written_is_read(node, state, key_type, entries):
    with savepoint.open("file:///old", [node.address]) as old, old.change("file:///dir") as new:
        writer = new.write("op", state, key_type)
        for entry in entries:
            writer.put(*entry)
        assert new.commit() == "file:///new"
        assert [tuple(entry) for entry in old.read("op", state, key_type)] == entries
    assert node.begins == [pb.BeginSnapshot(directory="file:///dir", base="file:///old")]
    assert node.changes == [pb.OperatorChange(operator_uid="op", states=[state.proto()], key_type=SCALARS[key_type].name)]
    assert node.requests[0].declared == state.proto() and node.requests[0].in_parts


def test_times_and_partitions_are_kept(node):
    state = ValueStateDescriptor("v", int, ttl=HOUR)
    entry = savepoint.Entry("k", 7, updated=datetime(2026, 1, 2, 3, 4, 5, 678000, timezone.utc), partition=3)
    with savepoint.create("file:///dir", [node.address]) as new:
        new.write("op", state).put_entry(entry)
        new.commit()
    with savepoint.open("file:///new", [node.address]) as old:
        assert list(old.read("op", state)) == [entry]


def test_operator_state(node):
    with savepoint.create("file:///dir", [node.address]) as new:
        new.write_broadcast("op", "rules", int, str, {1: "a", 2: "b"})
        new.write_operator_list("op", "seen", str, ["x", "y"])
        new.commit()
    with savepoint.open("file:///new", [node.address]) as old:
        assert old.read_broadcast("op", "rules", int, str) == {1: "a", 2: "b"}
        assert list(old.read_operator_list("op", "seen", str)) == ["x", "y"]


def test_renamed_fields_of_operator_state(node):
    old_line, line = make_dataclass("Line", [("sku", str)]), make_dataclass("Line", [("code", str)])
    with savepoint.create("file:///dir", node.address) as new:
        new.write_broadcast("op", "rules", int, old_line, {1: old_line("a")})
        new.write_operator_list("op", "seen", old_line, [old_line("a")])
        new.commit()
    with savepoint.open("file:///new", f"{node.address}, {node.address}") as old:
        assert old.read_broadcast("op", "rules", int, line, renamed={"code": "sku"}) == {1: line("a")}
        assert list(old.read_operator_list("op", "seen", line, renamed={"code": "sku"})) == [line("a")]


@pytest.mark.parametrize("key_type, key", [(str, 7), (str, None), (int, "7"), (int, 2**70), (date, "2026-01-31"), (float, "1.5")])
def test_key_of_another_type_is_refused_by_name(node, key_type, key):
    with savepoint.create("file:///dir", [node.address]) as new:
        said = rf"has keys of the type {key_type.__name__} \(key_type=\), and cannot have {key!r}"
        with pytest.raises(StateError, match=f"operator 'op' {said}"):
            new.write("op", ValueStateDescriptor("v", int), key_type).put(key, 1)
        with pytest.raises(StateError, match=f"state 'pages' {said}"):
            new.write("op", MapStateDescriptor("pages", int, key_type=key_type)).put("a", key, 1)
        with pytest.raises(StateError, match=f"operator state 'rules' {said}"):
            new.write_broadcast("op", "rules", key_type, int, {key: 1})


def test_nothing_is_written_after_the_end(node):
    with savepoint.create("file:///dir", [node.address]) as new:
        writer = new.write("op", ValueStateDescriptor("v", int))
        new.commit()
        for late in (lambda: writer.put("a", 1), lambda: new.remove_state("op", "v"), new.commit):
            with pytest.raises(HoldfastError, match="the savepoint file:///new is already written"):
                late()


def test_much_is_sent_in_parts(node):
    with savepoint.create("file:///dir", [node.address]) as new:
        writer = new.write("op", ValueStateDescriptor("v", str))
        for number in range(300):
            writer.put(str(number), "x" * 5000)
        new.commit()
    assert sum(len(part.entries) for part in node.entries) == 300
    assert max(part.ByteSize() for part in node.entries) < 140_000


def test_a_refusal_ends_the_program_that_writes_on(node):
    node.refuses = "no such directory"
    with savepoint.create("file:///dir", [node.address]) as new, pytest.raises(savepoint.SavepointError, match="no such directory"):
        writer = new.write("op", ValueStateDescriptor("v", str))
        for number in range(10_000):
            writer.put(str(number), "x" * 50_000)
