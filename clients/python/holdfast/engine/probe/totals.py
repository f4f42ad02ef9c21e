"""The counts of an attempt's operators, and their notices for users (docs/internals/protocol.md, 17)."""

from __future__ import annotations

import logging
from bisect import bisect_left
from collections.abc import Callable, Container, Sequence
from datetime import datetime, timezone

from holdfast._proto import job_pb2 as job

NOTICE_BYTES = 512

log = logging.getLogger("holdfast")


class Tally:
    """The totals of one operator. Counts that must be reverted when a failed unit is undone are kept in slots of `Totals.counts`.
    """

    def __init__(self, uid: str, slot: Callable[[], int]) -> None:
        self.uid, self._slot = uid, slot
        self.inputs: list[int] = []  # the slots whose sum is its input, mostly upstream outputs
        self._outputs: dict[str, int] = {}
        self.late, self.late_emitted, self.revised, self.withdrawn = slot(), slot(), slot(), slot()
        self.unmatched = slot()
        self.skipped = self.dead_lettered = 0
        self.notices: dict[str, str] = {}

    def output(self, tag: str = "") -> int:
        """Returns the slot that counts the main output, or a side output."""
        if tag not in self._outputs:
            self._outputs[tag] = self._slot()
        return self._outputs[tag]

    def notice(self, kind: str, text: str, logged: bool = False) -> None:
        """Keeps the first notice of each kind, and logs it unless `logged` is set."""
        if kind not in self.notices:
            self.notices[kind] = text.encode(errors="replace")[:NOTICE_BYTES].decode(errors="ignore")
            if not logged:
                log.warning("%s: %s", self.uid, text)

    def proto(self, counts: list[int]) -> job.OperatorTotals:
        came, outputs = sum(counts[slot] for slot in self.inputs), list(self._outputs.values())
        return job.OperatorTotals(
            operator_uid=self.uid, records_in=came, records_out=sum(counts[slot] for slot in outputs) if outputs else came,
            late=counts[self.late], late_emitted=counts[self.late_emitted], revised=counts[self.revised], skipped=self.skipped,
            withdrawn=counts[self.withdrawn], dead_lettered=self.dead_lettered, unmatched=counts[self.unmatched],
            notices=[job.Notice(kind=k, text=text) for k, text in self.notices.copy().items()],
        )


class Totals:
    """The totals of a chain since the attempt began. The totals are exact between two records, and any thread may read them."""

    def __init__(self) -> None:
        self.counts: list[int] = []
        self._tallies: dict[str, Tally] = {}
        self._read: dict[str, int] = {}  # the slots of the records that sources have read
        self._ahead: list[tuple[int, Sequence[int]]] = []  # slots, and the records of the batch whose values count there

    def __contains__(self, uid: str) -> bool:
        return uid in self._tallies

    def of(self, uid: str) -> Tally:
        if uid not in self._tallies:
            self._tallies[uid] = Tally(uid, self.slot)
        return self._tallies[uid]

    def slot(self) -> int:
        self.counts.append(0)
        return len(self.counts) - 1

    def read(self, source: str, records: int) -> None:
        """Counts records of a source, whether or not they succeeded."""
        if source not in self._read:
            self._read[source] = self.slot()
            self.of(source).inputs.append(self._read[source])
        self.counts[self._read[source]] += records

    def begin(self) -> None:
        """Begins a batch."""
        self._ahead = []

    def ahead(self, slot: int, records: Sequence[int]) -> None:
        """Registers the values that a batch's first step has produced, by record. The values are counted once the second step has
        processed the records that they came from.
        """
        self._ahead.append((slot, records))

    def passed(self, start: int, stop: int, failed: Container[int]) -> None:
        """Counts the values that were noted for some records of the batch, except for records that have failed."""
        for slot, records in self._ahead:
            first, end = bisect_left(records, start), bisect_left(records, stop)
            self.counts[slot] += sum(record not in failed for record in records[first:end]) if failed else end - first

    def proto(self) -> list[job.OperatorTotals]:
        return [tally.proto(self.counts) for tally in list(self._tallies.values())]


def moment(ms: int) -> str:
    """Formats a time for messages."""
    if not -(1 << 45) < ms < 1 << 47:
        return f"{ms} ms"
    return datetime.fromtimestamp(ms / 1000, timezone.utc).isoformat(" ", "milliseconds").removesuffix("+00:00") + " UTC"
