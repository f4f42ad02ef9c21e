"""Rows that go from a source on the nodes straight to other subtasks travel as the JSON from which they were read."""

import itertools
import pickle
from dataclasses import dataclass, field
from datetime import datetime, timezone
from decimal import Decimal
from types import SimpleNamespace
from typing import NamedTuple

import pydantic
import pytest

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.graph import crossing
from holdfast.engine.chain.task import Task
from holdfast.engine.edgecodec.crossing import Pickled, Reread
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.workingcopy import WorkingCopy
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import Published
from holdfast.errors import Failure, UnreadableError

NUMBERS = itertools.count()
ROWS = [b'{"name":"a"}', '{"name":"é"}'.encode()]


@dataclass
class Order:
    name: str
    price: Decimal | None = None
    weight: float = 1.0
    at: datetime | None = None
    tags: list[str] = field(default_factory=list)


@dataclass
class Numbered:
    name: str
    number: int = field(default_factory=NUMBERS.__next__)


@dataclass
class Initialized:
    name: str

    def __post_init__(self):
        self.number = next(NUMBERS)


@dataclass
class Nested:
    name: str
    parts: list[Initialized] = field(default_factory=list)


class Model(pydantic.BaseModel):
    name: str


class Named(NamedTuple):
    name: str


class Sender:
    """The chain that reads the rows of a file, and sends them to a keyed operator."""

    def __init__(self, row_type, before=lambda rows: None, watermarks=None, key=lambda row: "key"):
        env, self.seen, self.results = hf.StreamExecutionEnvironment("unix:nowhere"), [], []
        rows = env.from_source(hf.FileSource("rows", hf.Json()), row_type, uid="rows")
        if watermarks is not None:
            rows = rows.assign_timestamps_and_watermarks(watermarks)
        before(rows)
        rows.key_by(lambda row: self.seen.append(row) or key(row)).map(self.results.append, uid="next").print()
        env.job_spec("test")
        nodes = self._nodes = {node.uid: node for node in env._nodes}
        self.codec = crossing(nodes["next"].inputs[0])
        inputs = [pb.EdgeId(id=1, operator_uid="rows-records", from_uid="rows")]
        outputs = [pb.EdgeId(id=2, operator_uid="next", from_uid="rows-records")]
        assign, inbox, self.batches = pb.Assign(operator_uid="rows-records", inputs=inputs, outputs=outputs), Inbox(), []
        link = SimpleNamespace(send=lambda message: self.batches.append(message.sink_output.batch))
        published = Published(assign, SimpleNamespace(limits=LIMITS), link, inbox)
        self.task = Task(assign, {}, WorkingCopy(1 << 20, False), published, None)
        nodes["rows-records"].receive(self.task, inputs)
        for output in self.task.outputs:
            output.open(published, inbox)

    def send(self, rows):
        """Returns what the receiver gets, in its held form."""
        lengths = [len(row) + 1 for row in rows]
        batch = pb.OutputBatch(key_lengths=[0] * len(rows), value_lengths=lengths, values=b"".join(rows), timestamps_ms=lengths)
        self.task.collect(self.task.enter(pb.Input(edge_id=1, batch=batch)))
        self.task.run(0, len(rows), ())
        self.task.published.send()
        return [cell for batch in self.batches for cell in self.codec.read(batch)]

    def receive(self):
        """Passes the batches through the keyed operator's chain."""
        inputs = [pb.EdgeId(id=2, operator_uid="next", from_uid="rows-records")]
        assign = pb.Assign(operator_uid="next", inputs=inputs)
        task = Task(assign, {}, WorkingCopy(1 << 20, False), Published(assign, SimpleNamespace(limits=LIMITS), None, Inbox()), None)
        self._nodes["next"].receive(task, inputs)
        for batch in self.batches:
            task.collect(task.enter(pb.Input(edge_id=2, batch=batch)))
            task.run(0, len(batch.value_lengths), ())


def test_rows_arrive_as_they_were_read():
    rows = [b'{"name":"a","price":"1.10","at":"2026-01-02T00:00:00Z"}', b"", b'{"name":"b","weight":null,"tags":["x"]}']
    sender = Sender(Order)
    held = sender.send(rows)
    assert held == [Reread.MARK + row for row in rows if row]
    want = [Order("a", Decimal("1.10"), at=datetime(2026, 1, 2, tzinfo=timezone.utc)), Order("b", tags=["x"])]
    assert list(map(vars, sender.codec.give_all(held))) == list(map(vars, want))
    assert list(map(sender.codec.give, held)) == want


def test_rows_without_a_class_arrive_as_dicts():
    sender = Sender(None)
    assert sender.codec.give_all(sender.send(ROWS)) == [{"name": "a"}, {"name": "é"}]


def test_what_another_branch_changes_does_not_arrive():
    sender = Sender(Order, before=lambda rows: rows.map(lambda order: order.tags.append("seen")).print())
    assert sender.codec.give_all(sender.send(ROWS)) == [Order("a"), Order("é")]


@pytest.mark.parametrize("row_type", [Numbered, Initialized, Nested, Model, Named])
def test_a_row_that_the_program_helps_to_build_is_built_once(row_type):
    sender = Sender(row_type)
    held = sender.send(ROWS)
    assert not any(cell.startswith(Reread.MARK) for cell in held)
    got = sender.codec.give_all(held)
    assert [getattr(row, "__dict__", row) for row in got] == [getattr(row, "__dict__", row) for row in sender.seen[-2:]]


def test_what_a_timestamp_assigner_changes_arrives():
    def timestamp(row):
        return row.setdefault("time", 5)

    sender = Sender(None, watermarks=hf.WatermarkStrategy.for_monotonous_timestamps().with_timestamp_assigner(timestamp))
    assert sender.codec.give_all(sender.send(ROWS)) == [{"name": "a", "time": 5}, {"name": "é", "time": 5}]


def test_what_a_key_function_changes_arrives():
    def key(order):
        order.name = order.name.upper()
        return order.name

    sender = Sender(Order, key=key)
    for _ in range(3):
        sender.send(ROWS[:1])
    sender.receive()
    assert sender.results == [Order("A")] * 3


def test_a_row_that_does_not_fit_fails_before_it_is_sent():
    with pytest.raises(UnreadableError, match="does not match the type Order"):
        Sender(Order).send([b'{"name":"a","weight":"heavy"}'])


def test_rows_in_flight_outlive_a_version_that_sends_them_in_the_other_form():
    held = [*Sender(Order).send(ROWS[:1]), Pickled("rows").hold(Order("b")), pickle.dumps(Order("c"))]
    assert Sender(Order).codec.give_all(held) == [Order("a"), Order("b"), Order("c")]
    assert Sender(Order).codec.give_all(held[1:]) == [Order("b"), Order("c")]
    assert Sender(Initialized).codec.give_all(held[:1]) == [Initialized("a")]


def test_a_client_that_knows_only_pickles_fails():
    with pytest.raises(Failure, match="this version of the program does not have"):
        Pickled("rows").give_all(Sender(Order).send(ROWS))


@pytest.mark.parametrize(("row_type", "name"), [(Order, "Rows: rows-records"), (Initialized, "Map: rows-records")])
def test_the_specification_tells_the_two_forms_apart(row_type, name):
    env = hf.StreamExecutionEnvironment("unix:nowhere")
    env.from_source(hf.FileSource("rows", hf.Json()), row_type, uid="rows").key_by(lambda row: row.name).map(str).print()
    assert [one.name for one in env.job_spec("test").operators if one.uid == "rows-records"] == [name]
