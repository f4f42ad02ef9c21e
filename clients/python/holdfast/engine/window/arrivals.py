"""The numbers of values that wait for their table to cover a checkpoint (docs/internals/protocol.md, 15.13).

Below its top bit, such a number has the lowest 31 bits of the checkpoint's id, and in 32 bits how many such values came before.
"""

from __future__ import annotations

from holdfast.engine.chain.timekeeper import ALL_COVERED

ARRIVALS, CHECKPOINTS = 1 << 32, 1 << 31
Place = tuple[int, int]  # a time and a number


class Arrivals:
    """Numbers the values that wait for a checkpoint."""

    def __init__(self) -> None:
        self._checkpoint = self._count = 0

    def next(self, checkpoint: int) -> int:
        if checkpoint != self._checkpoint:
            self._checkpoint, self._count = checkpoint, 0
        self._count += 1
        return checkpoint % CHECKPOINTS * ARRIVALS + (self._count - 1) % ARRIVALS


def due_places(places: list[Place], oldest: int, covered: int) -> list[Place]:
    """Returns the places of the values that wait for the checkpoints from `oldest` to `covered`, in the order of arrival. No
    value waits for an older checkpoint."""

    def rank(place: Place) -> int:
        return (place[1] - oldest * ARRIVALS) % (CHECKPOINTS * ARRIVALS)

    if oldest == 0:  # these values came before the join was asked to wait, and keep the order of their timestamps
        return [place for place in places if rank(place) < ARRIVALS]
    if covered < ALL_COVERED:
        span = covered - oldest
        if span >= CHECKPOINTS // 2:  # ids have jumped in the restore of a cluster, so later values are left to their own timers
            span = 0
        places = [place for place in places if rank(place) // ARRIVALS <= span]
    return sorted(places, key=rank)
