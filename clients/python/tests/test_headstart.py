import time
from types import SimpleNamespace

import pytest
from chains import edge
from host import DEADLINE
from timenode import COUNT, DATA, EVENT, SILENCE, TimeNode

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.task import Task
from holdfast.engine.slot import eventtime, headstart
from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state.workingcopy import WorkingCopy
from holdfast.engine.transport.session import Inbox
from holdfast.engine.transport.sinks import Published


@pytest.fixture
def clock(monkeypatch):
    clock = SimpleNamespace(now=100.0)
    monkeypatch.setattr(headstart, "time", SimpleNamespace(monotonic=lambda: clock.now))
    return clock


def test_streams_wait_only_while_a_table_makes_progress(clock):
    start = headstart.HeadStart()
    assert not start.lasts()
    start.begin("table")
    assert start.lasts()
    clock.now += headstart.PATIENCE
    assert not start.lasts()
    start.extend(began=clock.now)
    assert start.lasts()


def test_streams_go_on_as_soon_as_no_chain_is_loading(clock):
    start = headstart.HeadStart()
    start.begin("table")
    start.begin("join")
    start.end("table")
    start.end("stream")
    assert start.lasts()
    start.end("join")
    assert not start.lasts()


def test_a_large_table_holds_streams_up_for_a_limited_time(clock):
    start, began = headstart.HeadStart(), clock.now
    start.begin("table")
    clock.now += headstart.LONGEST
    start.extend(began)
    assert not start.lasts()


def chain_after_nodes(uid, start):
    """Returns the event time of the chain that takes the records of the source "stream" or "table"."""
    env = hf.StreamExecutionEnvironment("unix:nowhere")
    stream, table = (env.from_source(hf.FileSource(name, hf.Csv(), event_time="time"), uid=name) for name in ("stream", "table"))
    stream.key_by(str).join_table(table, max, as_of=True, uid="join").print()
    env.job_spec("test")
    assign = pb.Assign(event_time=True, outputs=[pb.EdgeId(operator_uid="join", input=i) for i in range(2)])
    link = SimpleNamespace(token=0, send=lambda _: None)
    task = Task(assign, {}, WorkingCopy(1, False), Published(assign, SimpleNamespace(limits=LIMITS), link, None), None)
    next(node for node in env._nodes if node.uid == f"{uid}-records").receive(task, [pb.EdgeId(operator_uid=f"{uid}-records")])
    return eventtime.EventTime(task, None, link, Inbox(), lambda: None, start)


def test_a_stream_from_the_nodes_waits_for_a_table_from_the_nodes(clock, monkeypatch):
    monkeypatch.setattr(eventtime, "time", headstart.time)
    start = headstart.HeadStart()
    stream = chain_after_nodes("stream", start)
    stream.note(0, 1)
    assert not stream.paused()
    table = chain_after_nodes("table", start)
    clock.now += headstart.PATIENCE
    assert not stream.paused()
    table.advance(pb.Watermark(tables_loading=True))
    table.note(0, 1)
    assert stream.paused() and stream.wait() <= headstart.PATIENCE and not table.paused()
    table.advance(pb.Watermark(time_ms=1))
    table.note(0, 1)
    assert not stream.paused()


def test_a_stream_waits_until_the_join_knows_that_its_table_is_read(run, monkeypatch):
    def build(env, source, results):
        rows = env.from_source(source, lambda record: ("k", "row"), uid="rows")
        env.from_source(source).key_by(str).join_table(rows, max, uid="meet").map(results.put)

    monkeypatch.setattr(headstart, "PATIENCE", DEADLINE)
    monkeypatch.setattr(headstart, "LONGEST", DEADLINE)
    running = run(build, "k", streams=3)
    edges = [edge(3, "meet", "source"), edge(4, "meet", "rows", of=1)]
    states = {"$event-time": EVENT, "$data-time": DATA, "left-values": COUNT, "right-values": SILENCE}
    join = TimeNode(running.assign("meet", inputs=edges, states=states, event_time=True, data_time=True))
    join.watermark(5000, tables_loading=True)
    stream = TimeNode(running.assign("source", outputs=edges[:1], event_time=True, data_time=True))
    time.sleep(1)
    assert "sink_output" not in dict(stream.seen)
    began = time.monotonic()
    join.watermark(5000)
    assert stream.wait("sink_output").batch.values == b"k"
    assert time.monotonic() - began < DEADLINE / 2


def test_streams_do_not_wait_for_an_attempt_that_has_ended(clock):
    start = headstart.HeadStart()
    table = chain_after_nodes("table", start)
    assert start.lasts()
    table.close()
    assert not start.lasts()
