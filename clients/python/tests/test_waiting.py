"""Records wait for the earlier event timers of their key."""

import threading
import time

import holdfast as hf
from holdfast.testing import StreamTest


class Timeout(hf.KeyedProcessFunction):
    """Each value moves the timer of its key to 15 ms after it. It emits what it is called with, and the watermark."""

    def open(self, ctx):
        self.due = ctx.get_state(hf.ValueStateDescriptor("due", int))

    def process_element(self, value, ctx):
        timers = ctx.timer_service()
        if self.due.value() is not None:
            timers.delete_event_time_timer(self.due.value())
        self.due.update(ctx.timestamp() + 15)
        timers.register_event_time_timer(ctx.timestamp() + 15)
        if value[1] == "bad":
            raise ValueError("a bad value")
        yield value[1], ctx.timestamp() <= timers.current_watermark()

    def on_timer(self, timestamp, ctx):
        yield "timeout", timestamp


class TwoInputs(hf.KeyedCoProcessFunction):
    open, process_element1, on_timer = Timeout.open, Timeout.process_element, Timeout.on_timer

    def process_element2(self, value, ctx):
        yield "second " + value[1], False


def first(value):
    return value[0]


def timeouts(values):
    return values.key_by(first).process(Timeout(), uid="timeouts")


def send(test, *times):
    for at in times:
        test.send(("a", at), at=at)


def test_each_gap_of_a_backlog_times_out_and_no_record_looks_late():
    test = StreamTest(timeouts)
    send(test, 0, 15, 40, 41, 100)
    test.send(("b", "other key"), at=200)
    assert test.output() == [(0, False), (15, False), ("other key", False)]
    test.restart()
    test.watermark(150)
    assert test.output() == [("timeout", 30), (40, False), (41, False), ("timeout", 56), (100, False), ("timeout", 115)]


def test_waiting_records_are_released_in_the_order_of_their_times():
    test = StreamTest(timeouts)
    send(test, 0, 50, 40, 45)
    test.watermark(15)
    assert [value for value, _ in test.output()] == [0, "timeout", 40, 45, 50]


def test_deleting_the_timer_releases_the_records_behind_it():
    test = StreamTest(timeouts)
    send(test, 0, 20, 10)
    assert [value for value, _ in test.output()] == [0, 10, 20]


def test_the_end_releases_more_records_than_a_key_may_set_timers():
    test = StreamTest(timeouts)
    send(test, *range(0, 30_000, 20))
    test.end()
    assert [at for value, at in test.output() if value == "timeout"] == list(range(15, 30_000, 20))
    assert test.notices("timeouts") == {}


def test_a_record_of_the_second_input_waits_too():
    test = StreamTest(lambda orders, payments: orders.connect(payments).key_by(first, first).process(TwoInputs()))
    test.send(("a", "order"), at=0, to="orders")
    test.send(("a", "payment"), at=20, to="payments")
    test.watermark(15)
    assert [value for value, _ in test.output()] == ["order", "timeout", "second payment"]


def test_a_released_record_that_fails_is_undone_alone():
    test = StreamTest(timeouts, configure=lambda env: env.on_record_error(hf.skip()))
    send(test, 0, 20)
    test.send(("a", "bad"), at=30)
    test.end()
    assert test.output() == [(0, False), ("timeout", 15), (20, False), ("timeout", 35)]
    assert test.totals("timeouts")["skipped"] == 1


def test_a_record_that_cannot_be_stored_fails():
    test = StreamTest(timeouts, configure=lambda env: env.on_record_error(hf.skip()))
    send(test, 0)
    test.send(("a", "locked", threading.Lock()), at=20)
    assert test.output() == [(0, False)]
    assert "pickle" in test.notices("timeouts")["failed"]


def test_a_wrong_timestamp_does_not_wait():
    test = StreamTest(timeouts)
    next_week = int(time.time() * 1000) + 7 * 86_400_000
    send(test, 0, next_week)
    assert [value for value, _ in test.output()] == [0, next_week]


def test_nothing_waits_in_strict_time():
    test = StreamTest(timeouts, configure=lambda env: env.enable_strict_time())
    send(test, 0, 20)
    assert [value for value, _ in test.output()] == [0, 20]
