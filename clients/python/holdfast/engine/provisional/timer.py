"""The timers of windows, joins and holds, and the names under which all clients store them."""

from __future__ import annotations

import dataclasses
import enum
from collections.abc import Iterator
from typing import Any

from holdfast.engine.chain.operators import Operator
from holdfast.engine.chain.operatortime import OperatorTime
from holdfast.errors import StateError
from holdfast.timers import DATA_TIME, END_OF_TIME, EVENT_TIME, PENDING, Domain


class TimerKind(enum.Enum):
    """What a timer is for. The value starts the stored name, and the timer's details follow after colons."""

    PHASE = ""  # a window or a value may enter its next phase
    REVISION = "revise"  # emits pending revisions at the end of the batch
    EARLY = "early"  # emits early results
    JOIN = "join"  # joins values that have arrived behind the watermark
    PACK = "held"  # marks a pack of values that the Go engine has stored
    INPUT = "input"  # the provisional inputs of an origin are final
    DROP = "drop"  # removes withdrawn inputs at the end of the batch
    WAIT = "wait"  # ends the longest wait of held values


# A member of an enum is slow to look up.
PHASE_TIMER, REVISION_TIMER, EARLY_TIMER, JOIN_TIMER, PACK_TIMER, INPUT_TIMER, DROP_TIMER, WAIT_TIMER = TimerKind
FOR_INPUTS = INPUT_TIMER, DROP_TIMER
"""The kinds that only serve `Inputs`."""
PHASE_NAME: str = PHASE_TIMER.value


@dataclasses.dataclass(slots=True)
class Timer:
    """A timer of the current key."""

    kind: TimerKind
    domain: Domain
    time: int
    subject: int | None = None  # the start of the window or the timestamp of the values; None means the whole key
    origin: bytes = b""  # for INPUT and DROP
    version: int = 0  # for DROP

    def set(self, operator: Operator) -> None:
        """Sets the timer. Setting a timer twice has no effect."""
        operator.time.set_timer(self.domain, self.time, self.name())

    def name(self) -> str:
        """Returns the name under which the timer is stored."""
        name: str = self.kind._value_
        if self.kind is INPUT_TIMER:
            return f"{name}:{self.origin.hex()}"
        if self.kind is DROP_TIMER:
            return f"{name}:{self.subject}:{self.origin.hex()}:{self.version}"
        if self.subject is not None:
            return f"{name}:{self.subject}"
        return f"{name}:" if self.kind is REVISION_TIMER else name


def parse_timer(time: int, domain: Domain, name: str) -> Timer:
    """Decodes a stored timer. Raises StateError if the name is not valid."""
    prefix, _, details = name.partition(":")
    try:
        kind = TimerKind(prefix)
        if kind is INPUT_TIMER:
            return Timer(kind, domain, time, origin=bytes.fromhex(details))
        if kind is DROP_TIMER:
            subject, origin, version = details.split(":")
            return Timer(kind, domain, time, int(subject), bytes.fromhex(origin), int(version))
        return Timer(kind, domain, time, int(details) if details and kind is not PACK_TIMER else None)
    except ValueError:
        raise StateError(f"the stored timer {name!r} is damaged, or was set by another function") from None


def revision_timer(subject: int | None = None) -> Timer:
    """Returns the timer for a single revision at the end of the batch, however many values arrive before then."""
    return Timer(REVISION_TIMER, DATA_TIME, PENDING, subject)


def wake(time: OperatorTime, at: int, reached: int) -> None:
    """Sets a PHASE timer. It follows the watermark if `at` is later than the watermark `reached`, and data time otherwise."""
    if at <= END_OF_TIME or reached < END_OF_TIME:
        time.set_timer(EVENT_TIME if at > reached else DATA_TIME, at if at < END_OF_TIME else END_OF_TIME, PHASE_NAME)


def stored_data_timers(operator: Operator, kind: TimerKind) -> Iterator[tuple[Timer, Any]]:
    """Yields the data-time timers of one kind that the node stores for an operator, with their keys."""
    for time, name, key in operator.task.time.stored_timers(operator, DATA_TIME):
        if name.partition(":")[0] == kind.value:
            yield parse_timer(time, DATA_TIME, name), key
