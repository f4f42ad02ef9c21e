"""Samples of records, for `holdfast peek` (docs/internals/protocol.md, 18.4 and 18.5)."""

from __future__ import annotations

import threading
import time
from collections import deque
from collections.abc import Callable
from typing import Any, TypeVar

from holdfast._proto import operator_pb2 as pb
from holdfast._proto import probe_pb2 as probe
from holdfast.engine.records.failures import Moved, Unit, text

TEXT_BYTES = 1 << 10
DROPS_PER_SECOND = 5  # late records sampled per operator per second; likewise for failed records
MAX_PENDING = 200  # samples that wait for a heartbeat; the oldest are dropped

Each = Callable[[Any], Any]
T = TypeVar("T")


def cut(whole: str, limit: int = TEXT_BYTES) -> str:
    """Returns a text as valid UTF-8 of at most `limit` bytes."""
    data = whole[: limit + 1].encode(errors="replace")
    return (data if len(data) <= limit else data[: limit - 3] + b"...").decode(errors="ignore")


def drained(queue: deque[T]) -> list[T]:
    """Removes and returns the items of a queue, while other threads may add to it."""
    return [queue.popleft() for _ in range(len(queue))]


def shown(value: Any) -> str:
    """Returns a value as text. Formatting never fails the job."""
    try:
        if isinstance(value, bytes):
            try:
                value = value.decode()
            except UnicodeDecodeError:
                value = f"({len(value)} bytes, not UTF-8) 0x{value[:TEXT_BYTES].hex()}"
        elif type(value).__repr__ is object.__repr__ and hasattr(value, "__dict__"):
            value = f"{type(value).__name__}({vars(value)!r})"
        return cut(value if isinstance(value, str) else repr(value))
    except Exception as error:
        return cut(f"(a {type(value).__name__} that cannot be shown: {text(error)})")


class Tap:
    """A sampling point on one output of an operator. A peek for any of `names` opens the tap."""

    def __init__(self, samples: Samples) -> None:
        self.names: set[str] = set()
        self.is_open = False
        self._samples = samples
        self._switches: list[Callable[[], None]] = []

    def add(self, value: Any, timestamp: int | None) -> None:
        self._samples.emitted(self.names, value, timestamp)

    def intercept(self, out: Each, replace: Callable[[Each], None]) -> None:
        """Replaces `out` with a sampling function while the tap is open, so that sampling has no cost at other times."""

        def sampling(value: Any) -> None:
            self.add(value, self._samples.timestamp())
            out(value)

        self._switches.append(lambda: replace(sampling if self.is_open else out))

    def switch(self, is_open: bool) -> None:
        self.is_open = is_open
        for switch in self._switches:
            switch()


class Samples:
    """The samples of one attempt. The threads of the attempt's session call `peek`, and drain `pending`."""

    def __init__(self, timestamp: Callable[[], int | None]) -> None:
        self.timestamp = timestamp  # of the current value
        self.pending: deque[probe.RecordSample] = deque(maxlen=MAX_PENDING)
        self._taps: dict[int, Tap] = {}
        self._wanted: dict[str, tuple[int, float]] = {}  # by operator: how many records, and until when
        self._lock = threading.Lock()
        self._quotas: dict[tuple[int, str], tuple[int, int]] = {}  # by kind and operator: a second, and the records sampled in it

    def tap(self, slot: int) -> Tap:
        """Returns the tap for the output that the given slot of the totals counts."""
        return self._taps.setdefault(slot, Tap(self))

    def peek(self, ask: pb.Peek) -> None:
        with self._lock:
            left, until = self._wanted.get(ask.operator, (0, 0.0))
            self._wanted[ask.operator] = max(left, ask.limit), max(until, time.monotonic() + ask.wait_ms / 1000)
            self._switch()

    def _switch(self) -> None:
        """Discards the peeks that have ended, and closes every tap that no remaining peek uses."""
        self._wanted = {name: (left, until) for name, (left, until) in self._wanted.items() if left and time.monotonic() < until}
        for tap in self._taps.copy().values():
            tap.switch(not tap.names.isdisjoint(self._wanted))

    def emitted(self, names: set[str], value: Any, timestamp: int | None) -> None:
        with self._lock:
            self._switch()
            wanted = names.intersection(self._wanted)
            for name in wanted:
                left, until = self._wanted[name]
                self._wanted[name] = left - 1, until
        for name in wanted:
            self.add(probe.SAMPLE_KIND_EMITTED, name, None, value, timestamp)

    def admits(self, kind: probe.SampleKind, uid: str) -> bool:
        """Counts a late or failed record, and reports whether it is to be sampled."""
        now, (second, used) = int(time.monotonic()), self._quotas.get((kind, uid), (0, 0))
        used = used + 1 if second == now else 1
        self._quotas[kind, uid] = now, used
        return used <= DROPS_PER_SECOND

    def failed(self, uid: str, record: Any, error: BaseException) -> None:
        """Samples a failed record of a source or of another subtask, or a failed Unit."""
        if not self.admits(probe.SAMPLE_KIND_FAILED, uid):
            return
        if isinstance(record, Unit):
            key, value, where = record.key, record.content, record.what
        elif isinstance(record, Moved):
            key, value, where = record.key, record.value, str(record.place or "a record")
        else:
            key, value, where = record.key(), record.value(), f"{record.topic()}[{record.partition()}] offset {record.offset()}"
        self.add(probe.SAMPLE_KIND_FAILED, uid, key, value, None, f"{where}: {text(error)}")

    def add(self, kind: probe.SampleKind, uid: str, key: Any, value: Any, timestamp: int | None, detail: str = "") -> None:
        self.pending.append(probe.RecordSample(
            kind=kind, operator=uid, key="" if key is None else shown(key), value=shown(value), detail=cut(detail),
            timestamp_ms=int(timestamp) if timestamp and abs(timestamp) < 1 << 62 else None, time_ms=int(time.time() * 1000),
        ))
