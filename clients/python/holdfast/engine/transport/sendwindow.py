"""The send window: changes that wait to be sent, and frames that are not acknowledged
(docs/internals/protocol.md, 5.4 and 5.5)."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from typing import Any, NamedTuple

from holdfast._proto import cluster_pb2 as cluster
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.state.workingcopy import Changes

from .session import Link


class Frame(NamedTuple):
    """A Flush, CheckpointReady or Finished in flight."""

    seq: int
    message: pb.OperatorMessage
    size: int
    completed: list[Changes]  # that have left with it


class Window:
    """The frames of an attempt."""

    def __init__(self, limits: cluster.Limits, link: Link) -> None:
        self.limits, self._link = limits, link
        self.leaving: deque[Changes] = deque()
        self.frames: deque[Frame] = deque()
        self.seq = self.acknowledged = self._bytes = 0

    def has_room(self, size: int) -> bool:
        """Reports whether another frame of this size may be in flight. A single frame may have any size."""
        limits = self.limits
        return not self.frames or (
            len(self.frames) < limits.flushes_in_flight and self._bytes + size <= limits.flush_bytes_in_flight
        )

    def push(self, kind: str, body: Any, size: int, completed: Iterable[Changes] = ()) -> None:
        """Gives a frame the next seq and sends the frame. The frame is kept until it is acknowledged."""
        self.seq += 1
        body.seq = self.seq
        frame = Frame(self.seq, pb.OperatorMessage(**{kind: body}), size, list(completed))
        self.frames.append(frame)
        self._bytes += size
        self._link.send(frame.message)

    def add(self, changes: list[Changes]) -> None:
        """Queues changes after the ones that are already waiting."""
        for part in changes:
            part.pack(self.limits)
        self.leaving.extend(changes)

    def flush(self) -> bool:
        """Sends the waiting changes while there is room. Returns True if none are left."""
        while self.leaving and self.has_room(self.limits.flush_bytes):
            sections: list[pb.FlushSection] = []
            completed, size = [], 0
            while self.leaving:
                section, taken = self.leaving[0].take(self.limits.flush_bytes - size, first=not sections)
                if section is not None:
                    sections.append(section)
                    size += taken
                if not self.leaving[0].done:
                    break
                completed.append(self.leaving.popleft())
            self.push("flush", pb.Flush(sections=sections), size, completed)
        return not self.leaving

    def acknowledge(self, through: int) -> None:
        if through > self.seq:
            raise ValueError(f"the state host acknowledged seq {through}, but {self.seq} was the last one sent")
        while self.frames and self.frames[0].seq <= through:
            frame = self.frames.popleft()
            self._bytes -= frame.size
            for changes in frame.completed:
                changes.table.acknowledged = max(changes.table.acknowledged, changes.generation)
        self.acknowledged = max(self.acknowledged, through)

    def send_again(self) -> None:
        """Sends every unacknowledged frame again after a resume, with the same seq (7.2)."""
        for frame in self.frames:
            self._link.send(frame.message)
