"""Records with which user code fails, in chains of operators without a host: they leave nothing behind."""

import asyncio
import logging
from types import SimpleNamespace

import pytest
from test_task import Record, Run, counter

import holdfast as hf
from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.job.deadletters import DeadLetters
from holdfast.engine.records import failures
from holdfast.engine.records.failures import Bounds, Failed, Tolerance, failure
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.undo import Undo
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import HostOutput, Output, Published
from holdfast.errors import Failure


class Letters(Output):
    """What is sent to the dead-letter topic."""

    def __init__(self):
        self.rows = []
        self.put = self.rows.append

    def take(self):
        return []


ANY = Bounds(100, 1.0)


def tolerant(build, bounds=ANY):
    job = Run(build)
    job.letters = Letters()
    sink = SimpleNamespace(output=lambda uid, serialize: job.letters)
    job.task.tolerate(Tolerance(bounds, DeadLetters({"source": ("letters", sink)}, {"source": None}, "job"), "job"))
    return job


def headers(letter):
    return {name.removeprefix(failures.PREFIX): value.decode() for name, value in letter.headers}


def refuse(*bad):
    """A function that fails on some values, after whatever came before it."""

    def look(value):
        if value in bad:
            raise KeyError(value)
        return value

    return look


def changed(job, table=0):
    """What would be flushed of a state."""
    return {entry.key: entry.value for entry in job.copy.tables[table].dirty}


@pytest.mark.parametrize("build", [
    lambda stream: stream.map(refuse("x")), lambda stream: stream.filter(refuse("x")),
    lambda stream: stream.flat_map(lambda value: (refuse("x")(part) for part in [value])),
    lambda stream: stream.key_by(refuse("x")).map(str, uid="operator"), lambda stream: stream.key_by(str).map(refuse("x")),
], ids=["map", "filter", "generator", "key", "keyed"])
def test_record_that_fails_is_passed_over(build):
    job = tolerant(lambda stream, _: build(stream).print()).begin("a", "x", "b", "x")
    assert job.go() == (4, ["a", "b"])
    assert [letter.value for letter in job.letters.rows] == [b"x", b"x"]
    assert job.task.failed_records() == 2


def test_coroutines_that_fail():
    async def look(value):
        return refuse("x")(value)

    async def twice(value):
        yield refuse("y")(value)
        yield value

    job = tolerant(lambda stream, _: stream.map(look).filter(look).flat_map(twice).print()).begin("a", "x", "b", "y")
    assert job.go() == (4, ["a", "a", "b", "b"])
    assert [letter.value for letter in job.letters.rows] == [b"x", b"y"]
    job.task.close()


def test_state_and_output_of_a_failed_record_are_undone():
    """Two keyed operators, the first of which has put out something before the second one fails."""

    @hf.stateful(count=hf.ValueStateDescriptor("count", int, default=0))
    def total(line, count):
        count.update(count.value() + 1)
        yield line
        if line == "a=2":
            raise ValueError(line)

    job = tolerant(lambda stream, _: stream.key_by(str).flat_map(counter).key_by(lambda line: line[0]).flat_map(total, uid="total").print())
    assert job.begin("a", "b", "a", "c", "b").go() == (5, ["a=1", "b=1", "c=1", "b=2"])
    assert (changed(job), changed(job, 1)) == ({"a": 1, "b": 2, "c": 1}, {"a": 1, "b": 2, "c": 1})
    assert headers(job.letters.rows[0])["operator"] == "total"


def test_record_with_many_values_is_undone_as_a_whole():
    job = tolerant(lambda stream, _: stream.flat_map(str.split).key_by(str).flat_map(counter).map(refuse("b=2")).print())
    assert job.begin("a b", "a b c", "a").go() == (3, ["a=1", "b=1", "a=2"])
    assert changed(job) == {"a": 2, "b": 1}
    job = tolerant(lambda stream, _: stream.flat_map(str.split).map(refuse("x")).key_by(str).flat_map(counter).print())
    assert job.begin("a b", "a x", "b").go() == (3, ["a=1", "b=1", "b=2"])


class All(hf.KeyedProcessFunction):
    """Changes a state of each kind in each way, and fails on values that end with !."""

    def open(self, ctx):
        self.value = ctx.get_state(hf.ValueStateDescriptor("value", dict))
        self.list = ctx.get_list_state(hf.ListStateDescriptor("list", str))
        self.map = ctx.get_map_state(hf.MapStateDescriptor("map", str))
        self.sum = ctx.get_reducing_state(hf.ReducingStateDescriptor("sum", int, reduce=lambda a, b: a + b))
        self.seen = ctx.get_operator_list_state("seen", str)
        self.known = ctx.get_broadcast_state("known", str, str)

    def process_element(self, value, ctx):
        for part in value.strip("!").split():
            {
                "add": lambda: (self.list.add(value), self.map.put(value, value), self.seen.add(value), self.known.put(value, value)),
                "set": lambda: (self.list.update([value]), self.seen.update([value]), self.value.update({"is": value}), self.sum.add(1)),
                "put": lambda: (self.map.put("k", value), self.known.put("k", value)),
                "drop": lambda: (self.map.remove("k"), self.known.remove("k")),
                "clear": lambda: [state.clear() for state in (self.value, self.list, self.map, self.sum, self.seen, self.known)],
            }[part]()
        if value.endswith("!"):
            raise ValueError
        yield self.all()

    def all(self):
        return (
            self.value.value(), self.list.get(), self.map.items(), self.sum.get(), self.seen.get(), self.known.items(),
        )


@pytest.mark.parametrize("first", ["", "add", "set put", "clear", "put add"])
@pytest.mark.parametrize("failing", ["add!", "set!", "put!", "drop!", "clear!", "add clear add!", "set add put drop!", "drop put add!"])
def test_every_kind_of_state_is_undone(first, failing):
    """What leaves for the nodes is the same as if the record had not been there, in the same generation and in the next one."""

    def outcome(values, cut):
        job = States()
        lines = job.begin(*values[:cut]).go()[1] if cut else []
        left = job.leave()
        lines += job.begin(*values[cut:]).go()[1]
        return lines, left, job.leave(), [state.content for state in job.task.snapshot(1)]

    for cut in (0, 1):
        assert outcome([first, failing, "add"], cut) == outcome([first, "add"], cut)


class States(Run):
    """A job with all states, and what it sends to the nodes."""

    def __init__(self, function=All):
        names = ("value", "list", "map", "sum")
        super().__init__(lambda stream, _: stream.key_by(lambda _: "k").process(function(), uid="all").print(), states=names)
        self.task.tolerate(Tolerance(ANY, None, "job"))

    def leave(self):
        columns = []
        for changes in self.copy.take():
            changes.pack(LIMITS)
            columns.append((changes.table.name, changes._ops, changes._values))
        return columns


class Totals(hf.KeyedBatchFunction):
    """Counts, and fails on x after it has counted."""

    def open(self, ctx):
        self.count, self.calls = ctx.get_state(hf.ValueStateDescriptor("count", int, default=0)), []

    def process_batch(self, batch, ctx):
        self.calls.append(len(batch.keys))
        for key in batch.keys:
            self.count.update_all({key: self.count.get_all([key])[0] + 1})
        yield len(batch.keys)
        if "x" in batch.values:
            raise ValueError


def test_batch_that_fails_is_taken_record_by_record():
    job = tolerant(lambda stream, _: stream.key_by(str).process_batch(Totals()).print())
    assert job.begin("a", "b", "a").go() == (3, ["3"])
    assert job.begin("a", "x", "b").go() == (3, ["1", "1"])
    assert changed(job) == {"a": 3, "b": 2}


def test_batch_that_fails_is_named_by_its_first_record():
    job = Run(lambda stream, _: stream.key_by(str).process_batch(Totals(), uid="totals").print()).begin("a", "x", "b")
    with pytest.raises(ValueError) as raised:
        job.go()
    report = failure(raised.value, job.task.batch[job.task.failing], job.task.together).error
    assert report.message == 'words[0] offset 0 (one of 3 records that were taken at a time): operator totals: ValueError; value "a"'


@pytest.mark.parametrize("error", [SystemExit, asyncio.CancelledError])
def test_what_ends_a_program_elsewhere_is_a_failure_here(error):
    def leave(value):
        if value == "x":
            raise error
        return value

    job = tolerant(lambda stream, _: stream.map(leave).key_by(str).map(lambda line: leave(line * 2)).map(leave).print())
    assert job.begin("a", "x", "b").go() == (3, ["aa", "bb"])


def test_record_with_a_large_key_fails_alone():
    job = tolerant(lambda stream, _: stream.key_by(str).flat_map(counter).print())
    job.task.collect([Record("a"), Record("x" * 5000), Record("b")])
    job.fetch(job.task.without_bad_keys(4096))
    job.task.complete()
    job.next, job.count = 0, 3
    assert job.go() == (3, ["a=1", "b=1"])
    assert "a key has 5000 bytes, but at most 4096" in headers(job.letters.rows[0])["message"]


@pytest.mark.parametrize("key", ["\ud83d", 2**64])
def test_record_with_a_key_that_cannot_be_stored_fails_alone(key):
    keys = {"a": type(key)(1), "x": key, "b": type(key)(2)}

    def build(stream, _):
        stream.key_by(keys.get).flat_map(counter).print()

    records = [Record("a"), Record("x"), Record("b")]
    job = Run(build)
    with pytest.raises(hf.StateError, match="a key cannot be stored: "):
        list(job.copy.requests(job.task.collect(records), LIMITS))
    with pytest.raises(hf.StateError, match="a key cannot be stored: "):
        job.task.without_bad_keys(4096)
    assert job.task.failing == 1
    job = tolerant(build)
    job.task.collect(records)
    job.fetch(job.task.without_bad_keys(4096))
    job.task.complete()
    job.next, job.count = 0, 3
    assert job.go() == (3, ["a=1", "b=1"])
    assert "a key cannot be stored" in headers(job.letters.rows[0])["message"]


class Grow(All):
    def process_element(self, value, ctx):
        {"l": self.list.add, "m": lambda v: self.map.put(v, v), "v": lambda v: self.value.update({"is": v})}[value[0]](value)
        yield value


@pytest.mark.parametrize("values, kept, size", [
    (["v" * 80], [], 89),
    (["l" * 40, "l" * 40, "m" * 40, "m" * 41, "v" * 80], ["l" * 40, "l" * 40, "m" * 40, "m" * 41], 89),  # a whole list or map has no limit
])
def test_record_that_makes_a_value_too_large_is_found(values, kept, size):
    job = States(Grow)
    job.task.look_at_sizes(87)
    assert job.begin(*values).go()[1] == kept
    job = States(Grow)
    job.task.tolerance = None
    job.task.look_at_sizes(87)
    with pytest.raises(hf.TooLargeError, match=f"the value of the key 'k' would have {size} bytes, but at most 87"):
        job.begin(*values).go()


def test_dead_letter_that_cannot_be_written_names_its_record():
    job = tolerant(lambda stream, _: stream.map(refuse("x")).print())
    job.letters.put = {}.__getitem__
    with pytest.raises(TypeError):  # such a letter is no key
        job.begin("a", "x").go()
    assert job.task.failing == 1


def test_published_output_of_a_failed_record_never_leaves():
    """It is more than one batch, which would otherwise leave in the middle of the record."""
    def put(*values):
        for value in values:
            output.put(value * 100_000)

    output, sent, inbox = HostOutput("sink", ["out"], lambda value: value), [], Inbox()
    link = SimpleNamespace(send=lambda message: sent.append(message.sink_output.batch.values))
    output.open(Published(pb.Assign(sinks=[dict(operator_uid="sink", id=1)]), SimpleNamespace(limits=LIMITS), link, inbox), inbox)
    undo = Undo([output])
    put("a")
    undo.begin()
    put("b", "c", "d", "e", "f")
    undo.back()
    put("g")
    assert not sent and inbox.events[0][1] == "batch"
    output.send()
    assert b"".join(sent) == b"a" * 100_000 + b"g" * 100_000
    put("a", "b", "c")
    output.send()
    assert [len(values) for values in sent[-2:]] == [200_000, 100_000]


def test_a_complete_batch_leaves_without_the_record_that_did_not_fit():
    output, sent, inbox = HostOutput("sink", ["out", "other"], lambda value: value), [], Inbox()
    link = SimpleNamespace(send=lambda message: sent.append(message.sink_output.batch))
    output.open(Published(pb.Assign(sinks=[dict(operator_uid="sink", id=1)]), SimpleNamespace(limits=LIMITS), link, inbox), inbox)
    output._put_timed(b"a", b"a" * 200_000, 1)
    output.put(hf.ProducerRecord(b"b" * 200_000, b"b", "other", timestamp=2))
    output._put_timed(b"c", b"c", 3)
    output.send_complete()
    assert [batch.keys for batch in sent] == [b"a"]
    output._put_timed(b"d", b"d", 4)
    output.send()
    assert [(batch.keys, batch.timestamps_ms, batch.topics) for batch in sent] == [(b"a", [1], []), (b"bcd", [2, 3, 4], [1, 0, 0])]


def test_failure_in_one_branch_undoes_the_others():
    def build(stream, job):
        stream.key_by(str).flat_map(counter).print()
        stream.map(str.upper).key_by(str).map(refuse("X"), uid="late").print()

    job = tolerant(build)
    assert job.begin("a", "x", "x", "a").go() == (4, ["a=1", "a=2", "A", "A"])
    assert changed(job) == {"a": 2}


def test_dead_letter_is_on_the_side_of_its_record():
    def build(stream, job):
        def look(value):
            if value == "b":
                job.inbox.append("barrier")
            return value

        stream.map(refuse("x")).key_by(str).map(look).print()

    job = tolerant(build).begin("x", "a", "b", "x", "c")
    assert job.go() == (3, ["a", "b"])
    assert len(job.letters.rows) == 1
    assert job.go() == (5, ["c"])
    assert len(job.letters.rows) == 2


class Speechless(Exception):
    def __str__(self):
        raise ValueError


def test_error_without_a_text_is_a_dead_letter():
    def fail(value):
        raise Speechless

    job = tolerant(lambda stream, _: stream.map(fail).print()).begin("a")
    assert job.go() == (1, [])
    assert headers(job.letters.rows[0])["message"] == "test_failures.Speechless: <exception str() failed>"


def test_headers_say_where_and_why():
    job = tolerant(lambda stream, _: stream.key_by(str).map(refuse("x"), uid="look").print())
    job.begin("a", "x").go()
    (letter,) = job.letters.rows
    found = headers(letter)
    assert {name: found[name] for name in ("topic", "partition", "offset", "job", "operator", "exception", "message")} == {
        "topic": "words", "partition": "0", "offset": "1", "job": "job", "operator": "look", "exception": "KeyError", "message": "'x'",
    }
    first, line = found["stacktrace"].splitlines()[:2]
    assert first.startswith("Traceback") and __file__ in line  # and not a line of the client
    assert (letter.key, letter.timestamp) == (None, 1234)


@pytest.mark.parametrize("build", [lambda stream: stream.map(refuse("x")), lambda stream: stream.key_by(str).map(refuse("x"))])
def test_too_many_in_a_row_end_the_attempt(build):
    calls = []

    def spy(value):
        calls.append(value)
        return value

    job = tolerant(lambda stream, _: build(stream.map(spy)).print(), Bounds(2, 1.0))
    job.begin("x", "x", "a", "x").go()
    with pytest.raises(Failure, match=r"3 records in a row failed.*words\[0\] offset 1: operator .*KeyError.*holdfast resume job") as raised:
        job.task.collect([Record("x", offset=0), Record("x", offset=1), Record("x", offset=2)], 4)
        job.task.run(0, 3, ())
    assert raised.value.reason == errors.ERROR_REASON_TOO_MANY_FAILED_RECORDS


def test_too_large_a_share_ends_the_attempt():
    def tolerance(share):
        tolerance = Tolerance(Bounds(100, share), None, "job")
        tolerance.begin(0)
        for i in range(0, 10_000, 100):
            tolerance.take(i, Record("x"), Failed(ValueError(), "o"))
        return tolerance

    assert tolerance(0.0102).count == 100  # 100 of 9901
    with pytest.raises(Failure, match="100 of the last 9901 records failed.*tolerable-share"):
        tolerance(0.01)


def test_log_has_the_first_of_many(caplog, monkeypatch):
    def fail(offset):
        tolerance.take(offset, Record("{", offset=offset), Failed(ValueError("no"), "o"))

    tolerance = Tolerance(Bounds(), None, "job")
    tolerance.begin(0)
    with caplog.at_level(logging.WARNING, "holdfast"):
        for offset in range(12):
            fail(offset)
        monkeypatch.setattr(failures, "LOG_WINDOW", 0)
        fail(12)
    lines = [f'skipped: words[0] offset {offset}: operator o: ValueError: no; value "{{"' for offset in (*range(10), 12)]
    assert caplog.messages == [*lines[:10], "2 more records failed", lines[10]]


def test_records_that_ended_attempts_are_not_shown_to_user_code():
    seen = []
    job = tolerant(lambda stream, _: stream.map(lambda value: seen.append(value) or value).print())
    job.task.ended = {("words", 0, 1)}
    assert job.begin("a", "x", "b").go() == (3, ["a", "b"])
    assert seen == ["a", "b"] and "repeatedly" in headers(job.letters.rows[0])["message"]


def test_record_that_ended_attempts_is_named_where_none_may_fail():
    job = Run(lambda stream, _: stream.print())
    job.task.ended = {("words", 0, 1)}
    with pytest.raises(hf.HoldfastError):
        job.begin("a", "x")
    assert job.task.failing == 1


@pytest.mark.parametrize("value, shown", [
    (None, "null"), (b"", '""'), (b'{"a": 1}', '"{\\"a\\": 1}"'), (b"\x00\xff\n", '"\\x00\\xff\\n"'), ("\u20ac".encode(), '"\u20ac"'),
    (b"x" * 101, '"' + "x" * 100 + '..." of 101 bytes'), (("x" + "\u20ac" * 40).encode(), '"x' + "\u20ac" * 33 + '..." of 121 bytes'),
])
def test_piece_of_a_value(value, shown):
    assert failures.shown(value) == shown


def test_a_report_loses_the_end_of_its_stack_to_fit_into_a_message():
    report = failure(ValueError("é" * 300))
    whole, size = report.error.metadata["stack"], report.ByteSize()
    assert failures.fitted(report, size + 100).error.metadata["stack"] == whole
    cut = failures.fitted(report, size - 100).error.metadata["stack"]
    assert report.ByteSize() < size - 100 and cut and whole.startswith(cut)
