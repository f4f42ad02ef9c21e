"""Everything in which the rules of release 0.2.0 differ. A job has them if its cluster cannot withdraw results."""

from __future__ import annotations

import dataclasses

from holdfast.engine.chain.operators import Operator
from holdfast.engine.chain.resultflow import Flow
from holdfast.engine.probe.totals import moment
from holdfast.engine.records.stamps import PLAIN, REVISION, Label

UPGRADE = "Results are retracted once all nodes have release 0.3.0"


@dataclasses.dataclass(frozen=True)
class Edition:
    """One set of rules."""

    withdraws: bool  # results get stamps, and state is kept for as long as a result may change
    allowed_revision: Label  # the label of a revision that the program has asked for, and that no consumer can withdraw
    revision_effect: str  # tells users what becomes of a revision

    def flow_of(self, operator: Operator) -> Flow:
        """Returns what the graph means for an operator. Without withdrawals nothing is provisional, so nothing lags."""
        return operator.flow if self.withdraws else Flow()

    def keeps_closed_windows(self, late_output: bool) -> bool:
        """Reports whether windows stay in state until data time has passed them, and not just the watermark."""
        return self.withdraws or not late_output

    def remembers_sessions(self, strict_time: bool) -> bool:
        """Reports whether a record of an expired session is late. Otherwise it begins a new session, as in Flink."""
        return self.withdraws and not strict_time

    def revises_joins(self) -> bool:
        """Reports whether a join keeps the values that it has joined, to join them again if a partner changes."""
        return self.withdraws

    def notice_behind_watermark(self, operator: Operator, time: int, results: str) -> None:
        """Warns that a join has accepted a value behind the watermark, if it cannot withdraw the named results."""
        if self.withdraws:
            return
        tally = operator.task.totals.of(operator.uid)
        if "behind-watermark" not in tally.notices:
            tally.notice("behind-watermark", (
                f"a record of {moment(time)} came after the clock had moved the watermark to {moment(operator.time.reached)}. It "
                f"is joined, but {results} are not retracted. {UPGRADE}"
            ))


CURRENT = Edition(True, REVISION, (
    "Later windows, joins and upsert tables replace the earlier result. Kafka and printed output "
    "get both, unless final() comes before them"
))
RELEASE_0_2_0 = Edition(False, PLAIN, (
    f"Sinks and functions after it see both results, and later windows and joins count the second as late. {UPGRADE}"
))


def edition_of(operator: Operator) -> Edition:
    return RELEASE_0_2_0 if operator.running and not operator.task.withdraws else CURRENT
