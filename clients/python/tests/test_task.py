"""Chains of operators without a host: what comes out, and where a cut falls."""

import collections
from types import SimpleNamespace

import pytest

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.task import Task
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.workingcopy import WorkingCopy
from holdfast.engine.transport.sinks import HostOutput, Lines, Published
from holdfast.schemas import batch_deserializer


class Record:
    def __init__(self, value, partition=0, offset=0):
        self.text, self._partition, self._offset = value, partition, offset

    def value(self):
        return self.text.encode()

    def partition(self):
        return self._partition

    def topic(self):
        return "words"

    def offset(self):
        return self._offset

    def key(self):
        return None

    def headers(self):
        return None

    def timestamp(self):
        return 1, 1234


@hf.stateful(count=hf.ValueStateDescriptor("count", int, default=0))
def counter(word, count):
    count.update(count.value() + 1)
    yield f"{word}={count.value()}"


@pytest.fixture
def run():
    """Runs a job on records. `build` gets the stream; `interrupt` is the value whose function fills the inbox."""
    return Run


class Run:
    def __init__(self, build, co_partitioned=False, states=("count", "second")):
        env = hf.StreamExecutionEnvironment()
        self.inbox, self.asked = collections.deque(), []
        build(env.from_source(object()), self)
        states = [
            pb.StateId(operator_uid=node.uid, state_name=name, id=i) for node in env._nodes for i, name in enumerate(states)
        ]
        self.copy = WorkingCopy(1 << 20, co_partitioned)
        assign = pb.Assign(state_ids=states, parallelism=1)
        self.task = Task(assign, {}, self.copy, Published(assign, None, None, None), self.fetch)
        self.task.deserialize = lambda records: [record.text for record in records]
        self.task.head = env._nodes[0].connect(self.task, None)
        self.lines = []

    def fetch(self, missing):
        for table, keys in missing:
            self.asked += keys
            table.load(list(keys), [None for _ in keys], 0)

    def begin(self, *values, partitions=None):
        records = [Record(value, partition, i) for i, (value, partition) in enumerate(zip(values, partitions or [0] * len(values)))]
        self.task.partitions = [record.partition() for record in records]
        if missing := self.task.collect(records):
            self.fetch(missing)
            self.task.complete()
        self.next, self.count = 0, len(records)
        return self

    def go(self):
        """Goes on to the next cut, and returns how many records were processed, and what they have put out."""
        self.inbox.clear()
        self.next = self.task.run(self.next, self.count, self.inbox)
        return self.next, [line for output in self.task.outputs for line in output.take()]


def interrupted(run, at):
    """A function that fills the inbox while it has a certain value in hand."""

    def look(value):
        if value == at:
            run.inbox.append("barrier")
        return value

    return look


def test_chain_of_keyed_operators(run):
    job = run(lambda stream, _: stream.key_by(str).flat_map(counter).key_by(lambda line: line[-1]).flat_map(counter, uid="second").print())
    assert job.begin("a", "b", "a").go() == (3, ["a=1=1", "b=1=2", "a=2=1"])
    assert sorted(job.asked) == ["1", "2", "a", "b"]  # those of the second one in the middle of a record


def test_cut_is_between_two_records(run):
    job = run(lambda stream, job: stream.key_by(str).map(interrupted(job, "b")).print()).begin("a", "b", "c")
    assert job.go() == (2, ["a", "b"])
    assert job.go() == (3, ["c"])


def test_cut_is_that_of_all_branches(run):
    def build(stream, job):
        stream.key_by(str).map(interrupted(job, "b")).print()
        stream.map(str.upper).print()

    job = run(build).begin("a", "b", "c")
    assert job.go() == (2, ["a", "b", "A", "B"])
    assert job.go() == (3, ["c", "C"])


def test_record_with_many_values_is_not_cut(run):
    job = run(lambda stream, job: stream.flat_map(str.split).key_by(str).map(interrupted(job, "b")).print())
    job.begin("a b c", "", "d")
    assert job.go() == (1, ["a", "b", "c"])
    assert job.go() == (3, ["d"])


def test_functions_before_the_key(run):
    job = run(lambda stream, _: stream.map(int).filter(lambda n: n % 2).process(lambda n, ctx: [n, -n]).print())
    assert job.begin("1", "2", "3").go() == (3, ["1", "-1", "3", "-3"])


def test_coroutines(run):
    async def double(value):
        return value * 2

    async def twice(value):
        yield value
        yield value

    job = run(lambda stream, _: stream.map(double).flat_map(twice).key_by(str).map(double).flat_map(twice).print())
    assert job.begin("a").go() == (1, ["aaaa"] * 4)
    job.task.close()


def test_co_partitioned_keys_belong_to_their_partition(run):
    job = run(lambda stream, _: stream.key_by_co_partitioned(str).flat_map(counter).print(), co_partitioned=True)
    assert job.begin("a", "a", "a", partitions=[0, 1, 0]).go() == (3, ["a=1", "a=1", "a=2"])
    assert [(changes.group, len(changes._entries)) for changes in job.copy.take()] == [(0, 1), (1, 1)]


class Totals(hf.KeyedBatchFunction):
    def open(self, ctx):
        self.count = ctx.get_state(hf.ValueStateDescriptor("count", int, default=0))

    def process_batch(self, batch, ctx):
        added = collections.Counter(batch.keys)
        self.count.update_all({key: old + added[key] for key, old in zip(added, self.count.get_all(added))})
        yield self.count.get_all(added)


@pytest.mark.parametrize("co_partitioned", [False, True])
def test_batches(run, co_partitioned):
    def build(stream, _):
        (stream.key_by_co_partitioned if co_partitioned else stream.key_by)(int).process_batch(Totals()).print()

    job = run(build, co_partitioned)
    assert job.begin("1", "2", "1").go() == (3, ["[2, 1]"])
    assert job.begin("2").go() == (1, ["[2]"])


class Zeros(Totals):
    def process_batch(self, batch, ctx):
        self.count.update_all({0.0: 1})
        yield self.count.get_all(batch.keys)
        with pytest.raises(hf.StateError, match="'count'"):
            self.count.get_all([1.0])


def test_batch_has_the_state_of_its_own_keys(run):
    job = run(lambda stream, _: stream.key_by(float).process_batch(Zeros()).print())
    assert job.begin("0", "2").go() == (2, ["[1, 0]"])


class Buffer(hf.MapFunction):
    """Counts all records in operator state."""

    def open(self, ctx):
        self.seen = ctx.get_operator_list_state("seen", str)

    def map(self, value):
        self.seen.add(value)
        return len(self.seen)


def test_operator_state_is_that_of_the_cut(run):
    def build(stream, job):
        stream.map(Buffer(), uid="buffer").map(interrupted(job, 2)).print()

    job = run(build).begin("a", "b", "c")
    assert job.go() == (2, ["1", "2"])
    (state,) = job.task.snapshot(1)
    assert (state.operator_uid, state.state_name, state.content) == ("buffer", "seen", b"\x01\0\0\0a\x01\0\0\0b")


def test_state_ends_with_the_record(run):
    kept = []

    class Keeper(hf.MapFunction):
        def open(self, ctx):
            kept[:] = [ctx.get_state(hf.ValueStateDescriptor("count", int)), ctx]

        def map(self, value):
            return kept[1].get_current_key()

    job = run(lambda stream, _: stream.key_by(float).map(Keeper()).print())
    assert job.begin("1.5").go() == (1, ["1.5"])
    with pytest.raises(hf.StateError):
        kept[0].value()


def test_columns_of_published_output():
    output = HostOutput("sink", ["out", "other"], lambda value: value)
    assign = pb.Assign(sinks=[dict(operator_uid="sink", id=1)])
    output.open(Published(assign, SimpleNamespace(limits=LIMITS), None, None), None)
    for value in ("v", ("k", b"w"), (None, None), hf.ProducerRecord("x", "k", "other", 3, [("h", None)], 7)):
        output.put(value)
    batch = output._columns(0, 4)
    assert (list(batch.key_lengths), batch.keys, list(batch.value_lengths), batch.values) == ([0, 2, 0, 2], b"kk", [2, 2, 0, 2], b"vwx")
    assert (list(batch.topics), list(batch.partitions), batch.timestamps_ms[3]) == ([0, 0, 0, 1], [-1, -1, -1, 3], 7)
    assert (batch.headers[0].record, batch.headers[0].headers[0].key) == (3, "h")
    with pytest.raises(hf.JobProgramError, match="declare the topic"):
        output.put(hf.ProducerRecord("x", topic="unknown"))


def first_field(line):
    """next() has nothing of an empty line, as with csv.reader."""
    return next(iter(line.split()))


@pytest.mark.parametrize("build", [
    lambda stream: stream.map(first_field), lambda stream: stream.filter(first_field), lambda stream: stream.flat_map(first_field),
    lambda stream: stream.key_by(first_field).map(str), None,
], ids=["map", "filter", "flat_map", "key_by", "deserializer"])
def test_function_that_raises_stop_iteration_loses_no_records(run, build):
    job = run(lambda stream, _: (build(stream) if build else stream).print())
    if build is None:
        job.task.deserialize = batch_deserializer(lambda record: first_field(record.value()))
    with pytest.raises(RuntimeError, match="StopIteration"):
        job.begin("a", "", "c").go()
    assert job.task.failing == 1


def test_lines_that_a_terminal_cannot_show_are_escaped(tmp_path):
    with open(tmp_path / "out", "w", encoding="latin-1") as file:
        lines = Lines("print", file)
        for value in ("é", "\ud83d", "€"):
            lines.put(value)
        lines.write(lines.take())
    assert (tmp_path / "out").read_text("latin-1") == "é\n\\ud83d\n\\u20ac\n"


def pairs(env_stream):
    """The same records by two ways."""
    return env_stream.map(str.upper, uid="up"), env_stream.filter(lambda word: word != "b", uid="some")


@hf.stateful(second=hf.ValueStateDescriptor("second", int, default=0))
def total(word, second):
    second.update(second.value() + 1)
    yield f"{word}:{second.value()}"


@pytest.mark.parametrize("co_partitioned", [False, True])
def test_union_in_a_chain(run, co_partitioned):
    """One way comes through a function with state, and the other does not."""
    def build(stream, _):
        by = stream.key_by_co_partitioned if co_partitioned else stream.key_by
        both = by(str).flat_map(counter).map(lambda line: line[0], uid="word").union(stream.map(str.upper))
        (both.key_by_co_partitioned if co_partitioned else both.key_by)(str.lower).flat_map(total).print()

    job = run(build, co_partitioned=co_partitioned)
    done, lines = job.begin("a", "b", "a", partitions=[0, 1, 0] if co_partitioned else None).go()
    assert (done, sorted(lines)) == (3, ["A:3", "A:4", "B:2", "a:1", "a:2", "b:1"])


class Meet(hf.CoFlatMapFunction):
    """Counts the values of both streams together."""

    def open(self, ctx):
        self.count = ctx.get_state(hf.ValueStateDescriptor("count", int, default=0))

    def flat_map1(self, value):
        self.count.update(self.count.value() + 1)
        yield f"{value}={self.count.value()}"

    def flat_map2(self, value):
        self.count.update(self.count.value() + 10)


def test_connected_streams_have_one_state(run):
    def build(stream, _):
        upper, some = pairs(stream)
        upper.connect(some).key_by(str.lower, str).flat_map(Meet()).print()

    job = run(build)
    assert job.begin("a", "b", "a").go() == (3, ["A=1", "B=1", "A=2"])
    assert job.begin("a", "b").go() == (2, ["A=23", "B=2"])


def test_stream_without_keys_has_no_keyed_state(run):
    job = run(lambda stream, _: stream.key_by(str).connect(stream).flat_map(Meet()).print()).begin("a")
    with pytest.raises(hf.StateError, match="only while a record is processed"):
        job.go()


LATE = hf.OutputTag("late")


def sort(word, _):
    yield (LATE, word) if word == "b" else word
    yield hf.OutputTag("nobody"), word


@pytest.mark.parametrize("keyed", [False, True])
def test_side_output_is_a_stream_of_its_own(run, keyed):
    def build(stream, _):
        sorted_ = (stream.key_by(str) if keyed else stream).process(sort)
        sorted_.print()
        sorted_.get_side_output(hf.OutputTag("late")).map(str.upper).print()

    assert run(build).begin("a", "b", "a").go() == (3, ["a", "a", "B"])


def test_what_belongs_to_an_operator_is_refused_elsewhere():
    stream = hf.StreamExecutionEnvironment().from_source(object())
    for of in (lambda s: s.set_parallelism(2), lambda s: s.get_side_output(LATE), lambda s: s.returns(int)):
        with pytest.raises(hf.JobProgramError, match="belongs to an operator"):
            of(stream.rebalance())
    with pytest.raises(hf.JobProgramError, match="only process functions have side outputs"):
        stream.map(str).get_side_output(LATE)
    with pytest.raises(hf.JobProgramError, match="the parallelism must be from 1 to 32768, but is 0"):
        stream.set_parallelism(0)
    with pytest.raises(hf.JobProgramError, match="CoFlatMap needs an object with flat_map1"):
        stream.connect(stream).flat_map(str)
