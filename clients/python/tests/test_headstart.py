from types import SimpleNamespace

import pytest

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
    start.extend(began=clock.now)
    assert start.lasts()
    clock.now += headstart.PATIENCE
    assert not start.lasts()


def test_a_large_table_holds_streams_up_for_a_limited_time(clock):
    start, began = headstart.HeadStart(), clock.now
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
    stream, table = chain_after_nodes("stream", start), chain_after_nodes("table", start)
    stream.note(0, 1)
    assert not stream.paused()
    table.advance(pb.Watermark(tables_loading=True))
    table.note(0, 1)
    assert stream.paused() and stream.wait() <= headstart.PATIENCE and not table.paused()
    clock.now += headstart.PATIENCE
    table.advance(pb.Watermark(time_ms=1))
    table.note(0, 1)
    assert not stream.paused()
