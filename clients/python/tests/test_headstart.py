from types import SimpleNamespace

import pytest

from holdfast import headstart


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
