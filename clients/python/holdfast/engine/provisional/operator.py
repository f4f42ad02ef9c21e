"""The base of the operators that report to this package."""

from __future__ import annotations

from holdfast.engine.chain.builtin import Builtin, Each
from holdfast.engine.records.stamps import Label
from holdfast.functions import OutputTag, RuntimeContext
from holdfast.timers import Domain

from .late import Late
from .results import Results
from .timer import PHASE_TIMER, Timer, parse_timer


class TimedOperator(Builtin):
    """A window, a join or a hold. It has data time, and timers with kinds."""

    late_tag: OutputTag | None = None

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        self._results = Results(self._operator)
        self.data_time_lag = self._operator.flow.lag

    def connect(self, out: Each, sides: dict[str, Each], own: Each) -> None:
        super().connect(out, sides, own)
        self._late = Late(self._operator, self.late_tag, sides)

    def on_timer(self, timestamp: int, domain: Domain, name: str) -> None:
        self._handle_timer(parse_timer(timestamp, domain, name) if name else Timer(PHASE_TIMER, domain, timestamp))
        if self._results.withdrawals:
            self._results.end()

    def _handle_timer(self, timer: Timer) -> None:
        """Handles a timer of the current key."""

    def _label(self, argument: int = 0) -> Label | None:
        """Returns the label of the current value. The label has no stamp if an upstream operator cannot withdraw values."""
        task = self._task
        if task.envelope[1] is None and not task.origins.has_labels:
            return None
        label = task.current_label()
        return label if label is None or argument in self._operator.flow.provisional else label.unstamped()
