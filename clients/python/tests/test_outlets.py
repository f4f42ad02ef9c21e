"""A join at the head of a chain hands its results to an edge or a sink in one loop. Each test also runs it value by value."""

import json
import pickle
from dataclasses import dataclass
from types import SimpleNamespace

import pytest
from test_joincosts import calls

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.task import Task
from holdfast.engine.edgecodec.crossing import Pickled
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.workingcopy import Entry, WorkingCopy
from holdfast.engine.statecodec.codec import split
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import BATCH_BYTES, Published
from holdfast.errors import TooLargeError, culprit

ASIDE = hf.OutputTag("aside")


@dataclass
class Row:
    name: str


class Chain:
    """The chain that begins with a join of numbers with a table, which has rows for the keys "0" and "1" but not for "2"."""

    def __init__(self, function, as_of, to_sink, in_one_loop, how="left", key=lambda result: "k"):
        env = hf.StreamExecutionEnvironment("unix:nowhere")
        numbers, rows = (
            env.from_source(hf.FileSource(name, hf.Csv(), event_time="time"), uid=name) for name in ("numbers", "rows")
        )
        joined = numbers.key_by(lambda n: str(n % 3)).join_table(rows, function, how, as_of=as_of, row_type=Row, uid="join")
        if not to_sink:
            joined = joined.key_by(key).join_table(rows, max, uid="next")
        joined.sink_to(hf.FileSink("out", hf.Json()), uid="sink")
        spec = next(operator for operator in env.job_spec("test").operators if operator.uid == "join")
        inputs = [pb.EdgeId(id=i, operator_uid="join", input=i, from_uid=of.operator_uid) for i, of in enumerate(spec.inputs)]
        self.edges = {edge.from_uid.removesuffix("-records"): edge.id for edge in inputs}
        assign = pb.Assign(
            operator_uid="join", parallelism=1, event_time=True, inputs=inputs, sinks=[pb.SinkId(operator_uid="sink", id=1)] * to_sink,
            outputs=[] if to_sink else [pb.EdgeId(id=9, operator_uid="next", from_uid="join", input=self.edges["numbers"])],
            state_ids=[
                pb.StateId(operator_uid=operator.uid, state_name=state.name, id=100 * i + n + 1)
                for i, operator in enumerate(env.job_spec("test").operators)
                for n, state in enumerate(operator.states) if not state.only_if_restored
            ],
        )
        self.inbox, self.batches = Inbox(), []
        link = SimpleNamespace(send=lambda message: self.batches.append(message.sink_output.batch))
        published = Published(assign, SimpleNamespace(limits=LIMITS), link, self.inbox)
        published.pace.room = BATCH_BYTES
        task = self.task = Task(assign, {}, WorkingCopy(1 << 30, False), published, self._fetch)
        next(node for node in env._nodes if node.uid == "join").receive(task, inputs)
        for output in task.outputs:
            output.open(published, self.inbox)
        assert task.outlets
        if not in_one_loop:
            task.outlets.clear()
        self.send("rows", [("0", Row("zero")), ("1", Row("one"))], [1, 1])
        task.time.tables_ended = True
        for operator, _ in task.functions:
            operator.time.loading = False
        self._decode = json.loads if to_sink else Pickled("join").give

    def _fetch(self, missing):
        for table, keys in missing:
            table.entries.update((key, Entry(key, None)) for key in keys)

    def send(self, origin, values, times=None):
        """Processes a batch, and returns the record at which each interrupted run has stopped."""
        task, cells, stops, done = self.task, list(map(pickle.dumps, values)), [], 0
        batch = pb.OutputBatch(
            key_lengths=[0] * len(cells), value_lengths=[len(cell) + 1 for cell in cells], values=b"".join(cells),
            timestamps_ms=times or [1000 + n for n in values], origins=[pb.Origin(topic=origin)], record_offsets=range(len(cells)),
        )
        self._fetch(task.collect(task.enter(pb.Input(edge_id=self.edges[origin], batch=batch))))
        task.complete()
        while done < len(values):
            done = task.run(done, len(values), self.inbox.events)
            stops.append(done)
            self.inbox.events.clear()
            task.published.send_complete()
        task.published.send()
        return stops[:-1]

    def output(self):
        """Returns the results with their times."""
        cells = [cell for batch in self.batches for cell in split([n - 1 for n in batch.value_lengths], batch.values)]
        return list(zip(map(self._decode, cells), (time for batch in self.batches for time in batch.timestamps_ms)))


@pytest.fixture(params=[(as_of, to_sink) for as_of in (False, True) for to_sink in (False, True)], ids=str)
def chains(request):
    """Makes a chain that uses the loop, and one that does not."""
    return lambda function, **more: [Chain(function, *request.param, in_one_loop, **more) for in_one_loop in (True, False)]


def name_of(n):
    return ("zero", "one", None)[n % 3]


def plain(n, row):
    return {"n": n, "name": row and row.name}


@pytest.mark.parametrize("how", ["inner", "left"])
def test_results_have_their_times_origins_and_counts(chains, how):
    loop, single = chains(lambda n, row: plain(n, row) if n % 5 else None, how=how)
    for chain in loop, single:
        chain.send("numbers", range(100))
        assert chain.output() == [({"n": n, "name": name_of(n)}, 1000 + n) for n in range(100) if n % 5 and (name_of(n) or how == "left")]
    assert loop.task.totals.counts == single.task.totals.counts
    for column in "origins", "record_offsets", "keys":
        assert [getattr(batch, column) for batch in loop.batches] == [getattr(batch, column) for batch in single.batches]


def test_only_the_last_batch_has_room_left(chains):
    for chain in chains(lambda n, row: {"n": n, "text": "x" * (BATCH_BYTES // 11)}):
        chain.send("numbers", range(35))
        assert [len(batch.value_lengths) for batch in chain.batches] == [10, 10, 10, 5]
        assert [(result["n"], time) for result, time in chain.output()] == [(n, 1000 + n) for n in range(35)]


def test_a_function_may_change_its_row_and_fill_the_same_result_again(chains):
    result = {"names": []}

    def fill(n, row):
        row.name += "!"
        result["names"][:] = n, row.name
        return result

    for chain in chains(fill, how="inner"):
        chain.send("numbers", range(30))
        assert chain.output() == [({"names": [n, name_of(n) + "!"]}, 1000 + n) for n in range(30) if name_of(n)]


def test_generators_and_side_outputs_keep_their_places(chains):
    def mixed(n, row):
        if n == 7:
            return ({"n": n} for _ in range(2))
        return (ASIDE, n) if n == 3 else Row(str(n)) if n == 1 else {"n": n}

    for values in [0, 1, 2, 3, 4, 5], [4, 5, 6, 7, 8]:
        loop, single = chains(mixed)
        loop.send("numbers", values)
        single.send("numbers", values)
        assert loop.output() == single.output()
        assert [time - 1000 for _, time in loop.output()] == [n for n in values for _ in range({3: 0, 7: 2}.get(n, 1))]


def test_an_event_ends_the_run_after_the_current_record(chains):
    def interrupt(n, row):
        if n in (4, 11):
            chain.inbox.put(None, "barrier")
        return plain(n, row) if n != 11 else None

    for chain in chains(interrupt):
        assert chain.send("numbers", range(20)) == [5, 12]
        assert [result["n"] for result, _ in chain.output()] == [n for n in range(20) if n != 11]


@pytest.mark.parametrize("large", ["value", "key"])
def test_batches_keep_their_size(chains, large):
    text, key = "x" * 9000 * (large == "value"), "k" * (1000 if large == "key" else 1)
    for chain in chains(lambda n, row: {"n": n, "text": text}, key=lambda _: key):
        chain.send("numbers", range(600))
        assert [result["n"] for result, _ in chain.output()] == list(range(600))
        assert max(batch.ByteSize() for batch in chain.batches) <= BATCH_BYTES


@pytest.mark.parametrize("odd, error", [
    (lambda: 1 / 0, ZeroDivisionError), (lambda: {"lambda": lambda: 0}, TypeError), (lambda: {"text": "x" * 5_000_000}, TooLargeError),
])
def test_a_failure_names_its_record_and_operator(chains, odd, error):
    blamed = []
    for chain in chains(lambda n, row: odd() if n == 6 else plain(n, row) if n % 2 else None):
        with pytest.raises(error) as caught:
            chain.send("numbers", range(10))
        assert chain.task.failing == 6
        blamed.append((culprit(caught.value, ""), str(caught.value)))
    assert blamed[0] == blamed[1]


@pytest.mark.parametrize("as_of", [False, True])
@pytest.mark.parametrize("odd", [lambda: 1 / 0, lambda: 5, lambda: "\ud800", lambda: "k" * 1_000_000], ids=range(4))
def test_a_bad_key_names_its_record(as_of, odd):
    blamed = []
    for in_one_loop in True, False:
        chain = Chain(plain, as_of, False, in_one_loop, key=lambda result: odd() if result["n"] == 6 else "k")
        with pytest.raises(Exception) as caught:  # noqa: B017, PT011
            chain.send("numbers", range(10))
        blamed.append((chain.task.failing, culprit(caught.value, ""), str(caught.value)))
    assert blamed[0] == blamed[1] and blamed[0][:2] == (6, "next")


@pytest.mark.parametrize("operator", ["join", "sink"])
def test_a_peek_sees_the_results(operator):
    chain = Chain(plain, True, True, True)
    chain.task.samples.peek(pb.Peek(operator=operator, limit=3, wait_ms=60_000))
    chain.send("numbers", range(10))
    assert [sample.timestamp_ms for sample in chain.task.samples.pending] == [1000, 1001, 1002]
    assert len(chain.output()) == 10


def test_a_record_takes_few_calls(chains):
    loop, single = chains(plain)
    for chain in loop, single:
        chain.send("numbers", range(10), [1000] * 10)
    in_loop, one_by_one = (calls(lambda c=chain: c.send("numbers", range(1000), [1000] * 1000)) for chain in (loop, single))
    assert in_loop <= 8500 and in_loop + 3000 < one_by_one
