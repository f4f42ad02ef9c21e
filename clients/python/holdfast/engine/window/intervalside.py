"""One input of an interval join, and how long its values are needed."""

from __future__ import annotations

from typing import NamedTuple

from holdfast.engine.records.stamps import Place

from .join import LEFT_SIDE
from .values import Values

EXPIRY_STEPS = 8  # an inner join discards expired values this many times per interval length


class Bounds(NamedTuple):
    """The program's settings for one side."""

    lower: int  # a partner's time minus a value's time is between `lower` and `upper`, inclusive
    upper: int
    outer: bool  # a value without a partner is emitted too


class Retention(NamedTuple):
    """How long a side needs a value, in ms after the value's time."""

    wait: int  # how long a partner may arrive. When the watermark ends it, an unmatched value is emitted
    keep: int  # how long the value is stored, by data time; never shorter than `wait`
    step: int  # timers are set for multiples of this, so that values can share them


def retention_of(own: Bounds, other: Bounds, strict: bool, provisional_inputs: bool) -> Retention:
    wait, step = own.upper, 1
    if strict or provisional_inputs:  # Flink keeps a value until its own time, and so long it may be withdrawn
        wait = max(own.upper, 0)
    keep = wait
    if provisional_inputs and other.outer:  # a waiting value that loses one partner must still find its others
        keep += max(other.upper, 0)
    if not (strict or own.outer or other.outer):  # no result depends on the exact time of a timer
        step = max((own.upper - own.lower) // EXPIRY_STEPS, 1)
    return Retention(wait, keep, step)


class Side:
    """The settings and the states of one input."""

    other: Side
    unmatched: Values  # only of an outer side: the places of the values that have no partner and are not emitted yet

    def __init__(self, index: int, bounds: Bounds, values: Values) -> None:
        self.index, self.bounds, self.values = index, bounds, values
        self.lower, self.upper, self.outer = bounds

    def connect(self, other: Side, strict: bool, provisional_inputs: bool) -> None:
        self.other = other
        self.wait, self.keep, self.step = retention_of(self.bounds, other.bounds, strict, provisional_inputs)

    def end_of(self, time: int) -> int:
        """Returns the end of a value's interval, or the value's time if that is later."""
        return time + self.upper if self.upper > 0 else time

    def expiry_of(self, time: int) -> int:
        """Returns the time of the timer that discards a value."""
        return -(-(time + self.keep) // self.step) * self.step

    def place_of(self, time: int, number: int, partner_time: int = 0, partner: int = -1) -> Place:
        """Returns the place of a result's origin, which names the left value first. The defaults stand for no partner."""
        return (time, number, partner_time, partner) if self.index == LEFT_SIDE else (partner_time, partner, time, number)
