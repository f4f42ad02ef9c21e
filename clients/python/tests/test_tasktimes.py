"""What the time of an attempt goes into."""

import pytest

from holdfast.engine.slot import tasktimes
from holdfast.engine.slot.tasktimes import BACKPRESSURED, BUSY, IDLE, TaskTimes


def test_times_add_up_and_go_on_while_user_code_is_stuck(monkeypatch: pytest.MonkeyPatch) -> None:
    clock = [100.0]
    monkeypatch.setattr(tasktimes.time, "monotonic", lambda: clock[0])
    times = TaskTimes()
    clock[0] += 1
    for what, seconds in ((IDLE, 2), (BACKPRESSURED, 4)):
        with times.waiting(what):
            clock[0] += seconds
    with pytest.raises(KeyboardInterrupt), times.waiting(IDLE):
        clock[0] += 8
        raise KeyboardInterrupt
    clock[0] += 16  # in one record
    report = times.report()
    assert (report.busy_ms, report.idle_ms, report.backpressured_ms) == (17_000, 10_000, 4_000)
    clock[0] += 1
    assert times.report().busy_ms == 18_000
    assert times._now == BUSY
