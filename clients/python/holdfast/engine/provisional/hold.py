"""The operator that implements `final()`. It is also added before append-only sinks."""

from __future__ import annotations

from typing import Any

from holdfast.engine.edgecodec.crossing import Crossing
from holdfast.engine.probe.totals import moment
from holdfast.engine.records.failures import Unit
from holdfast.engine.records.stamps import PLAIN, REVISION
from holdfast.functions import RuntimeContext
from holdfast.timers import PROCESSING_TIME, TimeDomain

from .inputs import Input, Inputs
from .operator import TimedOperator
from .timer import WAIT_TIMER, Timer

PASSED_ON, REVISES = 1, 2
"""Flags in the first byte of a held value. PASSED_ON marks a value that was emitted because its maximum wait expired; no data
follows this flag. REVISES is set if an earlier version was emitted."""
DEFAULT_MAX_IDLE_LAG = 300_000  # ms


class Hold(TimedOperator):
    """Emits each value once, when it can no longer be withdrawn. Each provisional value is stored under the first byte of its
    origin, so that there are few keys to fetch."""

    __name__ = "final"
    time_domains = (TimeDomain.PROCESSING_TIME,)
    ends_with_watermark = True

    def __init__(self, codec: Crossing, longest_wait: int = 0, for_sink: bool = False) -> None:
        """A `longest_wait` of 0 means no limit. In front of an append-only sink, results that the program has requested are
        emitted immediately.
        """
        self._codec, self.longest_wait, self.for_sink = codec, longest_wait, for_sink

    def definition(self) -> None:
        return None

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._inputs = Inputs(self._operator)

    def process_element(self, value: Any) -> None:
        label = self._label()
        if label is None or label.stamp is None or label.stamp.requested and self.for_sink:
            self._counts[self._emitted] += 1
            self._out(value)
            return
        operator, key, time = self._operator, label.stamp.origin[:1], self._task.timestamp() or 0
        operator.use_key((operator.key[0], key) if self._task.copy.co_partitioned else key)
        admitted = self._inputs.admit(label, time)
        if admitted.outdated:
            return
        flags = REVISES if admitted.late or any(kept.data[0] for kept in admitted.replaced) else 0
        if flags:
            self._notice_change(time)
        if admitted.provisional is not None and self._inputs.keep(admitted, bytes([flags]) + self._encode(value)):
            self._start_wait(time)
            if not (self.longest_wait or label.stamp.requested or self._task.strict):
                self._notice_wait(time)
        else:
            self._pass_on(value, time, flags)

    def _encode(self, value: Any) -> bytes:
        return self._codec.pack([self._codec.hold(value)])[1]

    def _decode(self, kept: Input) -> Any:
        return self._codec.give_all(self._codec.unpack([len(kept.data) - 1], kept.data[1:]))[0]

    def _start_wait(self, time: int) -> None:
        if self.longest_wait:
            now = self._time.processing_time()
            now -= now % (self.longest_wait // 100 + 1)  # so that values share timers
            Timer(WAIT_TIMER, PROCESSING_TIME, now + self.longest_wait, time).set(self._operator)

    def _pass_on(self, value: Any, time: int, flags: int) -> None:
        self._counts[self._emitted] += 1
        self._task.send((time, REVISION if flags & REVISES else PLAIN), self._out, value)

    def _handle_timer(self, timer: Timer) -> None:
        for kept in self._inputs.take_withdrawn(timer):
            if kept.data[0]:
                self._notice_change(kept.time)
        self._release(self._inputs.take_final(timer.time))
        if timer.kind is WAIT_TIMER and timer.subject is not None:
            held = self._inputs.between(timer.subject, timer.subject)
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
        """Warns about the first result that has to wait because the clock, not the data, closed the result's window."""
        if "final-waits" not in self._tally.notices:
            self._tally.notice("final-waits", (
                f"the input has paused, and final() holds a result of {moment(time)} until newer records show that it is "
                "complete. If the input stops, the last results wait for ever. To pass them on, give final() a longest wait"
            ))

    def _notice_change(self, time: int) -> None:
        remedy = "raise or remove the longest wait of final()"
        if self.for_sink:
            remedy = "raise pipeline.max-idle-lag, or put final() before the sink"
        self._tally.notice("changed-after-wait", (
            f"a result of {moment(time)} changed after it had been passed on, so the output has its earlier version too. To wait "
            f"longer, {remedy}"
        ))
