"""Watermark strategies and timers, as a program declares them, and what an attempt makes of them
(docs/internals/protocol.md, 15)."""

import asyncio
import queue
import time
from datetime import date, datetime, timedelta, timezone
from types import SimpleNamespace

import pytest
from chains import edge, heard, put_out
from timenode import CLOCK, COUNT, EVENT, SILENCE, TimeNode

import holdfast as hf
from holdfast._proto import error_pb2 as errors
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.timerkeys import TimerKey
from holdfast.engine.probe.totals import Totals
from holdfast.engine.reading.positions import Positions
from holdfast.engine.slot.eventtime import SourceTimes
from holdfast.engine.slot.headstart import HeadStart
from holdfast.engine.transport.session import Session
from holdfast.watermarks import millis


def spec_of(build):
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    build(env.from_source(hf.KafkaSource("t", {"bootstrap.servers": "127.0.0.1:1"})))
    return {operator.uid: operator for operator in env.job_spec("j").operators}


class Remind(hf.KeyedProcessFunction):
    def process_element(self, value, ctx):
        ctx.timer_service().register_event_time_timer(ctx.timestamp() + 10)

    def on_timer(self, timestamp, ctx):
        yield ctx.get_current_key(), timestamp


class ByTheClock(Remind):
    time_domains = (hf.TimeDomain.PROCESSING_TIME,)


def test_operator_with_timers_lets_sources_tell_the_time():
    found = spec_of(lambda stream: stream.key_by(str).process(Remind(), uid="remind").print())
    assert [(state.name, state.kind, state.type) for state in found["remind"].states] == [
        ("$event-time", job.STATE_KIND_TIMERS, "bytes"), ("$processing-time", job.STATE_KIND_TIMERS, "bytes"),
        ("waiting-for-timers", job.STATE_KIND_MAP, "bytes"),
    ]
    assert found["source"].watermarks == job.WatermarkStrategy(max_out_of_orderness_ms=5000)


def test_timers_of_the_clock_need_no_watermarks():
    found = spec_of(lambda stream: stream.key_by(str).process(ByTheClock(), uid="remind").print())
    assert [state.name for state in found["remind"].states] == ["$processing-time"]
    assert not found["source"].HasField("watermarks")


def test_watermark_strategy_of_a_source():
    strategy = (
        hf.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(seconds=2)).with_timestamp_assigner(lambda value, _: int(value))
        .with_idleness(timedelta(seconds=3)).with_quiet(timedelta.max).with_watermark_alignment("all", timedelta(minutes=1))
    )
    found = spec_of(lambda stream: stream.assign_timestamps_and_watermarks(strategy).print())
    assert found["source"].watermarks == job.WatermarkStrategy(
        max_out_of_orderness_ms=2000, idle_ms=3000, never_quiet=True, own_timestamps=True, alignment_group="all", max_drift_ms=60_000,
    )


@pytest.mark.parametrize("use, message", [
    (lambda stream: stream.flat_map(str).assign_timestamps_and_watermarks(hf.WatermarkStrategy()), "only map and filter"),
    (lambda stream: stream.map(str).set_parallelism(3).map(len).assign_timestamps_and_watermarks(
        hf.WatermarkStrategy().with_timestamp_assigner(int)), "must run in the chain of its source"),
    (lambda stream: stream._env.from_source(None, hf.WatermarkStrategy()), "call assign_timestamps_and_watermarks"),
    (lambda stream: hf.WatermarkStrategy.for_bounded_out_of_orderness(5).proto(), "a timedelta"),
    (lambda stream: hf.WatermarkStrategy().with_idleness(timedelta(0)).proto(), "at least 1 ms"),
    (lambda stream: hf.WatermarkStrategy().with_timestamp_assigner(7), "a function or a TimestampAssigner"),
    (lambda stream: stream.key_by(str).process_batch(type("F", (Remind,), {"process_batch": None})()), "cannot have timers"),
    (lambda stream: hf.stateful(t=hf.EventTimeTimer("t", lambda key, other: None))(lambda value, t: None), "other"),
])
def test_what_cannot_be_is_refused(use, message):
    with pytest.raises(hf.JobProgramError, match=message):
        spec_of(use)


def test_points_in_time():
    assert millis(datetime(1970, 1, 1, 0, 0, 1, 500_999, tzinfo=timezone.utc)) == 1500
    assert millis(datetime(1969, 12, 31, 23, 59, 59, 999_500, tzinfo=timezone.utc)) == -1
    with pytest.raises(TypeError, match="time zone"):
        millis(datetime(2026, 1, 1))
    with pytest.raises(TypeError, match="whole number of ms"):
        millis(1767225600.5)


# What an attempt makes of it

END = (1 << 63) - 1


@pytest.fixture
def begin(run):
    """Begins the chain of a source, and what is behind it."""
    def start(build, *records, at=1000, state=None, clock=1_000_000, **more):
        running = run(build, *records, written={"timestamp": at}, streams=1, bounded="stop" in more)
        ids = [("$event-time", EVENT), ("$processing-time", CLOCK), ("count", COUNT), ("silence", SILENCE)]
        stream = running.assign("source", **{"event_time": True, "states": dict(ids)} | more)
        running.node = TimeNode(stream, state, clock)
        return running

    return start


class Echo(hf.KeyedProcessFunction):
    """Sets timers as the values say, which are like "a+10 a-10", and puts out what fires, and when."""

    def open(self, ctx):
        self.count = ctx.get_state(hf.ValueStateDescriptor("count", int, default=0))

    def process_element(self, value, ctx):
        self.count.update(self.count.value() + 1)
        service = ctx.timer_service()
        for what in value[1:].split():
            change = service.register_event_time_timer if what[0] == "+" else service.delete_event_time_timer
            change(ctx.timestamp() + int(what[1:]))

    def on_timer(self, timestamp, ctx):
        assert ctx.timestamp() == timestamp
        yield ctx.get_current_key(), timestamp, self.count.value(), ctx.timer_service().current_watermark()


def echo(env, source, results):
    env.from_source(source).key_by(lambda value: value[0]).process(Echo(), uid="counter").map(results.put).print()


def test_timers_fire_in_their_order_when_time_has_come(begin):
    running = begin(echo, "a+20 +10", "b+10", "a-20 +30")
    running.node.read()
    running.node.watermark(1009)
    assert running.results.empty()
    running.node.watermark(1020)
    running.put_out(("a", 1010, 2, 1020), ("b", 1010, 1, 1020))
    running.node.watermark(END)
    running.put_out(("a", 1030, 2, END))


def test_source_tells_how_far_it_has_come(begin):
    running = begin(echo, "a", "b")
    told = running.node.read()
    assert (told.splits[0].split, told.splits[0].max_timestamp_ms, told.last) == (0, 1000, False)


def test_source_takes_no_records_while_it_is_to_pause(begin, kafka, request):
    running = begin(echo, "a")
    running.node.read()
    running.node.watermark(999, pause=True)
    kafka.write(request.node.name, "b", timestamp=2000)
    behind = running.node.wait("source_times").splits[0]  # it learns that there is more, and has not processed it
    assert (behind.at_end, behind.max_timestamp_ms) == (False, 1000)
    running.node.watermark(999)
    assert running.node.read().splits[0].max_timestamp_ms == 2000


def test_source_has_the_time_of_a_sink_once_it_has_read_what_was_there(begin, kafka, request):
    running = begin(echo, "a")
    running.node.read()
    running.node.watermark(0, pause=True)
    kafka.write(request.node.name, "b", timestamp=2000)
    running.node.watermark(0, pause=True, time_at_end_ms=5000)
    time.sleep(0.5)  # a source that told the time now, with "b" unread, would not tell it again below
    running.node.watermark(0, time_at_end_ms=5000)
    newest, told = 1000, pb.SourceTimes()
    while not told.HasField("time_at_end_ms"):
        told = running.node.wait("source_times")
        newest = max([newest] + [split.max_timestamp_ms for split in told.splits])
    assert (told.time_at_end_ms, newest) == (5000, 2000)


def test_timestamp_assigner_gives_the_time(begin):
    def build(env, source, results):
        strategy = hf.WatermarkStrategy().with_timestamp_assigner(lambda value, at: at + int(value[1:]))
        read = env.from_source(source).assign_timestamps_and_watermarks(strategy)
        read.key_by(lambda value: value[0]).process(lambda _, ctx: [ctx.timestamp()]).map(results.put).print()

    running = begin(build, "a-7", "a+50", "a+3")
    running.put_out(993, 1050, 1003)
    assert running.node.read().splits[0].max_timestamp_ms == 1050


def test_timestamp_assigner_may_stand_behind_other_functions(begin):
    def build(env, source, results):
        strategy = hf.WatermarkStrategy().with_timestamp_assigner(lambda value: datetime.fromtimestamp(value, timezone.utc))
        read = env.from_source(source).filter(str.isdecimal).map(int).assign_timestamps_and_watermarks(strategy)
        read.key_by(int).process(lambda value, ctx: [(value, ctx.timestamp())]).map(results.put).print()

    running = begin(build, "3", "no", "2", at=1_000_000)
    running.put_out((3, 3000), (2, 2000))
    told = running.node.read()
    while not told.splits[0].HasField("max_timestamp_ms"):
        told = running.node.read()
    assert told.splits[0].max_timestamp_ms == 3000


def test_cut_between_two_timers(begin):
    entered, go_on = queue.Queue(), queue.Queue()

    class Slow(Echo):
        def on_timer(self, timestamp, ctx):
            entered.put(timestamp)
            go_on.get(timeout=30)

    def build(env, source, results):
        env.from_source(source).key_by(lambda value: value[0]).process(Slow(), uid="counter")

    running = begin(build, "a+1 +2")
    node = running.node
    node.read()
    node.stream.send(watermark=dict(time_ms=2000))
    assert entered.get(timeout=30) == 1001
    node.stream.send(barrier=dict(checkpoint_id=1))
    heard(node.stream)
    go_on.put(None)
    assert entered.get(timeout=30) == 1002
    node.wait("barrier_passed")
    go_on.put(None)
    node.wait("checkpoint_ready")
    assert node.timers() == [(1002, b"a", "")]  # it has fired, and the cut is before that


def test_timers_that_are_set_while_timers_fire_join_in(begin):
    class Steps(Echo):
        def on_timer(self, timestamp, ctx):
            yield timestamp
            if timestamp < 1030:
                ctx.timer_service().register_event_time_timer(timestamp + 15)
                ctx.timer_service().delete_event_time_timer(1040)

    def build(env, source, results):
        env.from_source(source).key_by(lambda value: value[0]).process(Steps(), uid="counter").map(results.put).print()

    running = begin(build, "a+1 +20 +40 +200")
    running.node.read()
    running.node.watermark(1100)
    running.put_out(1001, 1016, 1020, 1031, 1035)
    running.node.watermark(1199)
    running.node.watermark(1200)
    running.put_out(1200)


def test_timer_for_a_time_that_is_over_fires_after_its_record(begin, kafka):
    def build(env, source, results):
        counted = env.from_source(source).key_by(lambda value: value[0]).process(Record(), uid="counter")
        counted.map(results.put).print()

    class Record(Echo):
        def process_element(self, value, ctx):
            super().process_element(value, ctx)
            yield value

    running = begin(build, "a")
    running.node.read()
    running.put_out("a")
    running.node.watermark(5000)
    kafka.write(running.topic, "b+10", "c+20 +5000", timestamp=1000)
    running.put_out("b+10", ("b", 1010, 1, 5000), "c+20 +5000", ("c", 1020, 1, 5000))
    running.node.watermark(6000)
    running.put_out(("c", 6000, 1, 6000))


class ByClock(Echo):
    time_domains = (hf.TimeDomain.PROCESSING_TIME,)

    def process_element(self, value, ctx):
        service = ctx.timer_service()
        service.register_processing_time_timer(service.current_processing_time() + int(value[1:]))
        yield value


def by_clock(env, source, results):
    env.from_source(source).key_by(lambda value: value[0]).process(ByClock(), uid="counter").map(results.put).print()


def test_timers_of_the_clock_fire_overdue_ones_before_the_first_record(begin):
    now = int(time.time() * 1000)
    keys = [TimerKey(now - 20, b"b", "", ""), TimerKey(now - 30, b"a", "x", ""), TimerKey(now + 3_600_000, b"c", "", "")]
    state = {CLOCK: {key.encode(): b"" for key in keys}, COUNT: {}}
    running = begin(by_clock, "a1", state=state, clock=now, event_time=False)
    found = [running.results.get(timeout=30)[:2] for _ in range(2)]
    assert found == [("a", now - 30), ("b", now - 20)]
    running.put_out("a1")
    running.node.clock += 1000
    key, timestamp, _, _ = running.results.get(timeout=30)
    assert key == "a" and timestamp > now
    running.node.stream.send(barrier=dict(checkpoint_id=1))
    running.node.wait("checkpoint_ready")
    assert running.node.timers(CLOCK) == [(now + 3_600_000, b"c", "")]


def test_record_that_fails_leaves_no_timer(begin):
    class Fails(Echo):
        def process_element(self, value, ctx):
            super().process_element(value, ctx)
            if value[0] == "b":
                int(value)

    def build(env, source, results):
        env.on_record_error(hf.skip())
        env.from_source(source).key_by(lambda value: value[0]).process(Fails(), uid="counter").map(results.put).print()

    running = begin(build, "a+10 +20", "b+10", "a-10 +30")
    running.node.read()
    running.node.watermark(2000)
    running.put_out(("a", 1020, 2, 2000), ("a", 1030, 2, 2000))


def test_timer_that_fails_is_passed_over_like_a_record(begin):
    class Fails(Echo):
        def on_timer(self, timestamp, ctx):
            self.count.update(100)
            yield from super().on_timer(timestamp, ctx)
            if timestamp == 1010:
                ctx.timer_service().register_event_time_timer(1011)
                raise ValueError("no")

    def build(env, source, results):
        env.on_record_error(hf.skip())
        env.from_source(source).key_by(lambda value: value[0]).process(Fails(), uid="counter").map(results.put).print()

    running = begin(build, "a+10 +20")
    running.node.read()
    running.node.watermark(1015)
    running.node.watermark(1020)
    running.put_out(("a", 1010, 100, 1015), ("a", 1020, 100, 1020))
    heard(running.node.stream)
    assert running.node.stream.progress.failed_records == 1


def test_source_of_a_table_tells_no_time_before_it_is_read():
    sent = []
    splits = [pb.Split(topic="t", partition=partition, start_offset=0) for partition in (0, 1)]
    positions = Positions(splits)
    poller = SimpleNamespace(positions=positions, ends=dict, at_ends=lambda: positions.at_ends({("t", 0): 5, ("t", 1): 0}))
    poller.splits_added = lambda: False
    link = SimpleNamespace(send=lambda message: sent.append([(split.split, split.at_end) for split in message.source_times.splits]))
    start = HeadStart()
    task = SimpleNamespace(is_table=True, uid="t", out_of_orderness=None, totals=Totals(), ended_through={})
    times = SourceTimes(task, poller, link, start)
    times.tell()
    positions.reach({("t", 0): 5})
    times.tell()
    assert sent == [] and start.lasts()
    positions.reach({("t", 1): 0})
    times.tell()
    assert sent == [[(0, True), (1, True)]] and not start.lasts()


def test_time_ends_before_the_input(begin):
    running = begin(echo, "a+10", stop=1)
    told = running.node.wait("source_times")
    while not told.last:
        told = running.node.wait("source_times")
    running.node.watermark(END)
    running.put_out(("a", 1010, 1, END))
    running.node.wait("end_of_input")


def test_calm_source_ends_its_input_at_the_final_watermark(begin, monkeypatch):
    """A calm source without splits sleeps until the next message, and none follows the final watermark."""
    monkeypatch.setattr(SourceTimes, "sleep", lambda _: None)
    running = begin(lambda env, source, _: env.from_source(source).print(), stop=0, states={})
    told = running.node.wait("source_times")
    while not told.last:
        told = running.node.wait("source_times")
    time.sleep(0.2)  # the attempt falls asleep
    running.node.watermark(END)
    running.node.wait("end_of_input")


def test_operators_of_a_chain_fire_one_after_the_other(begin):
    """What the timers of the first one put out is in time for the second one."""
    class Later(Echo):
        def process_element(self, value, ctx):
            assert ctx.timestamp() > ctx.timer_service().current_watermark()
            ctx.timer_service().register_event_time_timer(ctx.timestamp() + 5)
            yield "got", value[1]

        def on_timer(self, timestamp, ctx):
            yield "fired", timestamp

    def build(env, source, results):
        first = env.from_source(source).key_by(lambda value: value[0]).process(Echo(), uid="counter")
        first.key_by(lambda value: value[0]).process(Later(), uid="meet").map(results.put).print()

    running = begin(build, "a+10 +20")
    running.node.read()
    running.node.watermark(1020)
    running.put_out(("got", 1010), ("got", 1020), ("fired", 1015))
    running.node.watermark(1025)
    running.put_out(("fired", 1025))


def test_watermark_has_its_place_among_the_records_of_other_subtasks(run):
    def build(env, source, results):
        env.from_source(source).key_by(lambda value: value[0]).process(Echo(), uid="counter").map(results.put, uid="out").print()

    running = run(build, "a+10", written={"timestamp": 1000})
    ids = {"$event-time": EVENT, "$processing-time": CLOCK, "count": COUNT}
    moved = put_out(running.assign("source", outputs=[edge(3, "counter", "source")], event_time=True), 1)
    out = [edge(4, "out", "counter")]
    stream = running.assign("counter", inputs=[edge(3, "counter", "source")], outputs=out, event_time=True, states=ids)
    for seq, time_ms in enumerate((1005, 1010, END), 1):
        stream.send(input=dict(input_seq=seq, edge_id=3, batch=moved))
        stream.send(watermark=dict(time_ms=time_ms))
    stream.send(input=dict(input_seq=4, last=True))
    node = TimeNode(stream)
    assert node.wait("watermark_passed").time_ms == 1005
    fired = [node.wait("sink_output"), node.wait("sink_output")]
    assert [list(output.batch.timestamps_ms) for output in fired] == [[1010], [1010]]  # the third record comes too late
    assert node.wait("watermark_passed").time_ms == END
    assert node.wait("input_processed").through_input_seq == 4


@hf.stateful(
    count=hf.ValueStateDescriptor("count", int, default=0),
    silence=hf.EventTimeTimer("silence", lambda key, timestamp, count: [(key, timestamp, count.value())]),
)
def quiet(value, count, silence):
    count.update(count.value() + 1)
    silence.set(timedelta(milliseconds=int(value[1])))
    if value[1] == "0":
        silence.clear()


def test_plain_function_has_one_timer_for_each_key(begin):
    def build(env, source, results):
        env.from_source(source, lambda record: tuple(record.value().decode().split())).key_by(lambda value: (value[0], 1)).flat_map(
            quiet, uid="counter").map(results.put).print()

    running = begin(build, "a 50", "b 9", "a 20", "c 9", "c 0")
    running.node.read()
    running.node.watermark(2000)
    running.put_out((("b", 1), 1009, 1), (("a", 1), 1020, 2))


def test_keys_of_timers_have_their_type_before_there_is_a_record(begin):
    day = date(2026, 1, 31)
    key = TimerKey(5, str(day).encode(), "", "datetime:date")
    state = {EVENT: {key.encode(): b""}, CLOCK: {}, COUNT: {str(day).encode(): (7).to_bytes(8, "little")}}

    def build(env, source, results):
        env.from_source(source).key_by(lambda value: day).process(Echo(), uid="counter").map(results.put).print()

    running = begin(build, state=state)
    running.node.watermark(10)
    running.put_out((day, 5, 7, 10))


def test_coroutine_functions_have_timers(begin):
    class Async(Echo):
        async def process_element(self, value, ctx):
            return super().process_element(value, ctx)

        async def on_timer(self, timestamp, ctx):
            await asyncio.sleep(0)
            yield timestamp

    def build(env, source, results):
        env.from_source(source).key_by(lambda value: value[0]).process(Async(), uid="counter").map(results.put).print()

    running = begin(build, "a+10 +20")
    running.node.read()
    running.node.watermark(1020)
    running.put_out(1010, 1020)


def test_drain_fires_everything_before_its_cut(begin, kafka):
    running = begin(echo, "a+10")
    node = running.node
    node.read()
    node.stream.send(barrier=dict(checkpoint_id=1, then=job.BARRIER_THEN_DRAIN))
    while not node.wait("source_times").last:
        pass
    kafka.write(running.topic, "b+10", timestamp=1000)
    node.watermark(END)
    running.put_out(("a", 1010, 1, END))
    node.wait("barrier_passed")
    assert node.wait("checkpoint_ready").positions[0].next_offset == 1
    assert node.timers() == []
    node.stream.send(checkpoint_complete=dict(checkpoint_id=1))
    heard(node.stream)
    assert running.results.empty()


def test_stream_that_is_opened_again_hears_how_far_time_has_come(begin):
    running = begin(echo, "a+10 +20")
    running.node.read()
    running.node.watermark(1010)
    running.put_out(("a", 1010, 1, 1010))
    before = running.node
    before.stream.end()
    stream = running.host.stream()
    assert stream.hello.resume.attempt == running.token
    stream.token = running.token + 1
    node = TimeNode(stream, before.state)
    stream.send(resume=dict(attempt=running.token, last_seq=before.seq))
    assert node.wait("watermark_passed").time_ms == 1010
    assert node.wait("source_times").splits[0].max_timestamp_ms == 1000
    node.watermark(1020)
    running.put_out(("a", 1020, 1, 1020))


def test_co_partitioned_keys_have_their_timers_in_their_partition(begin):
    def build(env, source, results):
        read = env.from_source(source)
        read.key_by_co_partitioned(lambda value: value[0]).process(Echo(), uid="counter").map(results.put).print()

    running = begin(build, "a+20 +10", "a-20 +30", co_partitioned=True)
    running.node.groups = 0
    running.node.read()
    running.node.watermark(1010)
    running.node.watermark(END)
    running.put_out(("a", 1010, 2, 1010), ("a", 1030, 2, END))


class Meet(hf.KeyedCoProcessFunction):
    """Values of the first stream wait for one of the second."""

    def open(self, ctx):
        self.count = ctx.get_state(hf.ValueStateDescriptor("count", int, default=0))

    def process_element1(self, value, ctx):
        self.count.update(self.count.value() + 1)
        ctx.timer_service().register_event_time_timer(ctx.timestamp() + 10, "wait")

    def process_element2(self, value, ctx):
        ctx.timer_service().delete_event_time_timer(ctx.timestamp() + 10, "wait")

    def on_timer(self, timestamp, ctx):
        yield ctx.get_current_key(), self.count.value(), ctx.timer_name()


def test_function_of_two_streams_has_timers(begin):
    def build(env, source, results):
        first = env.from_source(source)
        second = first.filter(lambda value: value == "b")
        first.connect(second).key_by(str, str).process(Meet(), uid="meet").map(results.put).print()

    running = begin(build, "a", "b", "a")
    running.node.read()
    running.node.watermark(1010)
    running.put_out(("a", 2, "wait"))


def test_value_without_a_key_has_no_timers(begin):
    def build(env, source, results):
        first = env.from_source(source)
        first.key_by(str).connect(first.filter(lambda value: value == "b").broadcast()).process(Meet(), uid="meet").map(results.put)

    running = begin(build, "a", "b")
    failed = running.node.wait("failed")
    assert "timers belong to a key" in failed.error.message


def test_timer_that_fails_is_named(begin):
    class Fails(Echo):
        def on_timer(self, timestamp, ctx):
            raise ValueError("no")

    running = begin(lambda env, source, _: env.from_source(source).key_by(str).process(Fails(), uid="counter"), " +10")
    running.node.read()
    running.node.stream.send(watermark=dict(time_ms=2000))
    failed = running.node.wait("failed")
    error = failed.error
    assert (failed.failure_class, error.reason) == (pb.FAILURE_CLASS_USER, errors.ERROR_REASON_USER_CODE)
    assert error.message == "operator counter: the timer of 1010 for the key ' +10': ValueError: no"
    assert "on_timer" in error.metadata["stack"] and error.metadata["operator"] == "counter"


def test_restored_source_knows_the_time_before_its_first_record():
    """What is behind it is late. The host says it right after the assignment, if it says it."""
    class Nodes:
        turn = staticmethod(lambda _: (0, 1))

    told, beats = [], []
    session = Session(pb.Hello(), Nodes, {}, lambda _, kind, body: told.append(kind), None)
    session.beat = beats.append
    assign = pb.HostMessage(assign=pb.Assign(event_time=True, restored_checkpoint_id=1))
    session._handle("stream", assign)
    assert (told, beats) == ([], ["stream"])
    session._handle("stream", pb.HostMessage(watermark=pb.Watermark(time_ms=2000)))
    assert told == ["watermark", "assign"]
    session._handle("stream", assign)
    session._handle("stream", pb.HostMessage(revoke=pb.Revoke()))
    assert told[2:] == ["assign", "revoke"]


def test_drain_waits_for_the_timers_behind_an_edge(run):
    entered, go_on = queue.Queue(), queue.Queue()

    class Slow(Echo):
        def on_timer(self, timestamp, ctx):
            entered.put(timestamp)
            go_on.get(timeout=30)

    def build(env, source, results):
        env.from_source(source).key_by(lambda value: value[0]).process(Slow(), uid="counter")

    running = run(build, "a+10 +20", written={"timestamp": 1000})
    ids = {"$event-time": EVENT, "$processing-time": CLOCK, "count": COUNT}
    moved = put_out(running.assign("source", outputs=[edge(3, "counter", "source")], event_time=True), 1)
    stream = running.assign("counter", inputs=[edge(3, "counter", "source")], event_time=True, states=ids)
    node = TimeNode(stream)
    stream.send(input=dict(input_seq=1, edge_id=3, batch=moved))
    stream.send(watermark=dict(time_ms=END))
    assert entered.get(timeout=30) == 1010
    stream.send(barrier=dict(checkpoint_id=1, then=job.BARRIER_THEN_DRAIN))
    heard(stream)
    go_on.put(None)
    assert entered.get(timeout=30) == 1020
    go_on.put(None)
    assert node.wait("watermark_passed", "barrier_passed").time_ms == END
    node.wait("checkpoint_ready")
    assert node.timers() == []
