"""The operator of `final()`, which is also added before the consumers that cannot take a result back."""

from __future__ import annotations

import enum
from typing import Any

from holdfast.engine.chain.builtin import Each
from holdfast.engine.chain.lanes import Lane
from holdfast.engine.chain.resultflow import FOREVER
from holdfast.engine.edgecodec.crossing import Crossing
from holdfast.engine.probe.totals import moment
from holdfast.engine.records.failures import Unit
from holdfast.engine.records.stamps import PLAIN, REVISION, Label
from holdfast.functions import RuntimeContext
from holdfast.timers import PROCESSING_TIME, TimeDomain

from .inputs import Admission, Input, Inputs
from .mark import REQUESTED_MARK, mark_of
from .operator import TimedOperator
from .timer import WAIT_TIMER, Timer

PASSED_ON, REVISES = 1, 2
"""Flags in the first byte of a held value. PASSED_ON marks a value that was emitted before it was final; no data
follows this flag. REVISES is set if an earlier version was emitted."""


class Consumer(enum.Enum):
    """For whom a Hold keeps values."""

    ANY = enum.auto()  # whatever follows `final()`; the holds of the others are implicit
    APPENDING_SINK = enum.auto()
    FUNCTION = enum.auto()
    COUNT_WINDOW = enum.auto()


class Hold(TimedOperator):
    """Keeps provisional values until they are final, and drops those that are withdrawn."""

    __name__ = "final"
    time_domains = (TimeDomain.PROCESSING_TIME,)
    ends_with_watermark = True

    def __init__(self, codec: Crossing, consumer: Consumer = Consumer.ANY, in_order: bool = False) -> None:
        """With `in_order`, the operator has the keys of its consumer, and keeps each key's values in the order of time. Otherwise
        it stores each value under its lane or, before a sink that appends, under the first byte of its origin."""
        self._codec = codec
        self._consumer = consumer
        self._feeds_operator = consumer in (Consumer.FUNCTION, Consumer.COUNT_WINDOW)
        self.is_implicit = consumer is not Consumer.ANY
        self.in_order = in_order
        self.in_lanes = not in_order and consumer is not Consumer.APPENDING_SINK
        self._keeps_order = in_order  # of each key or lane
        self._lane: Lane | None = None  # set while a value with a lane is processed

    def definition(self) -> None:
        return None

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._inputs = Inputs(self._operator)

    def with_lanes(self, take: Each, lane: Lane, keeps_order: bool) -> Each:
        """Wraps the function that takes the values of an input with lanes."""
        self._keeps_order = keeps_order

        def handle(value: Any) -> None:
            self._lane = lane
            try:
                take(value)
            finally:
                self._lane = None

        return handle

    def _use_key(self, key: bytes) -> None:
        self._operator.use_key((self._operator.key[0], key) if self._task.copy.co_partitioned else key)

    def process_element(self, value: Any) -> None:
        label, time = self._label(), self._task.timestamp() or 0
        if label is None or label.stamp is None:
            self._add_final(value, time)
        elif self.is_implicit and label.stamp.requested or self._feeds_operator and self._task.strict:
            self._pass_at_once(value, time)
        else:
            if not self.in_order:
                self._use_key(self._lane() if self._lane else label.stamp.origin[:1])
            self._add_provisional(value, time, label)

    def _add_final(self, value: Any, time: int) -> None:
        """Passes a final value on, unless it would overtake a held value of its key."""
        lane = self._lane() if self._lane and self._keeps_order and not self._inputs.is_empty() else b""
        if lane:
            self._use_key(lane)
        previous = self._inputs.last_through(time) if self.in_order or lane else None
        if previous is None or previous.data[0] == PASSED_ON:
            self._counts[self._emitted] += 1
            self._out(value)
        else:
            self._store(self._inputs.admit_final(time), value, time, REVISES if self._task.revised() else 0)

    def _add_provisional(self, value: Any, time: int, label: Label) -> None:
        admitted = self._inputs.admit(label, time)
        if admitted.outdated:
            return
        flags = REVISES if admitted.late or any(kept.data[0] for kept in admitted.replaced) else 0
        if flags:
            self._notice_change(time)
        if admitted.provisional is None:
            self._pass_on(value, time, flags)
        else:
            self._store(admitted, value, time, flags)

    def _pass_at_once(self, value: Any, time: int) -> None:
        """Passes on a version of a result without waiting. A count window would take a revision for a late record."""
        if self.in_order:
            self._end_waits_before(time)
        self._pass_on(value, time, REVISES if self._task.revised() and self._consumer is not Consumer.COUNT_WINDOW else 0)

    def _store(self, admitted: Admission, value: Any, time: int, flags: int) -> None:
        self._inputs.keep(admitted, bytes([flags]) + self._encode(value))
        self._begin_wait(time)

    def _encode(self, value: Any) -> bytes:
        return self._codec.pack([self._codec.hold(value)])[1]

    def _decode(self, kept: Input) -> Any:
        return self._codec.give_all(self._codec.unpack([len(kept.data) - 1], kept.data[1:]))[0]

    def _begin_wait(self, time: int) -> None:
        self._notice_wait(time)
        if (longest := self._operator.flow.longest_wait) != FOREVER:
            now = self._time.processing_time()
            now -= now % (longest // 100 + 1)  # so that values share timers
            Timer(WAIT_TIMER, PROCESSING_TIME, now + longest, time).set(self._operator)

    def _pass_on(self, value: Any, time: int, flags: int) -> None:
        self._counts[self._emitted] += 1
        self._task.send((time, REVISION if flags & REVISES else PLAIN), self._out, value)

    def _handle_timer(self, timer: Timer) -> None:
        for kept in self._inputs.take_withdrawn(timer):
            if kept.data[0]:
                self._notice_change(kept.time)
        self._release(self._inputs.take_final(timer.time))
        has_limit = self._operator.flow.longest_wait != FOREVER  # the timer may be from an earlier version that had one
        if timer.kind is WAIT_TIMER and timer.subject is not None and has_limit:
            self._end_waits_before(timer.subject)
            self._end_waits(timer.subject, timer.subject)

    def _end_waits_before(self, time: int) -> None:
        """Emits the key's values that would otherwise be overtaken by one with the given timestamp."""
        first = time
        while self._keeps_order and (previous := self._inputs.last_through(first - 1)) and previous.data[0] != PASSED_ON:
            first = previous.time
        if first < time:
            self._end_waits(first, time - 1)

    def _end_waits(self, first: int, last: int) -> None:
        """Emits the held values in an inclusive range of time, although they are provisional, and records that."""
        held = self._inputs.between(first, last)
        for kept in held:
            self._inputs.replace(kept, bytes([PASSED_ON]))
        self._release(held)

    def _release(self, held: list[Input]) -> None:
        """Emits held values. Each value is a unit that can fail separately."""
        for kept in held:
            if kept.data[0] != PASSED_ON:
                self._run_unit(self._operator, self._describe, self._release_one, kept)

    def _release_one(self, kept: Input) -> None:
        self._pass_on(self._decode(kept), kept.time, kept.data[0])

    def _describe(self, kept: Input) -> Unit:
        try:
            value = self._decode(kept)
        except Exception:  # its class has changed
            value = repr(kept.data[1:])
        return Unit("result", self._operator.uid, None, f"a result of {moment(kept.time)}", {"result": value}, kept.time)

    def _notice_wait(self, time: int) -> None:
        """Warns the first time that `final()` holds a result which the clock has made due for another consumer."""
        if "final-waits" in self._tally.notices or self._task.strict or mark_of(self._label()) & REQUESTED_MARK:
            return
        if not self.is_implicit and self._operator.flow.longest_wait == FOREVER:
            self._tally.notice("final-waits", (
                f"the input or one of its partitions is silent, and final() holds a result of {moment(time)} until newer "
                "records show that it is complete. If the input stops, the last results wait for ever. To pass them on, give "
                "final() a longest wait"
            ))

    def _notice_change(self, time: int) -> None:
        """Warns that the longest wait of `final()` was too short."""
        if not self.is_implicit:
            self._tally.notice("changed-after-wait", (
                f"a result of {moment(time)} changed after it had been passed on, so the output has its earlier version too. To "
                "wait longer, raise or remove the longest wait of final()"
            ))
