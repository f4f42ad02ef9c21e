"""Metrics for user functions, named as in PyFlink (docs/guides/observing.md)."""

from __future__ import annotations

import logging
import math
import time
from bisect import bisect_left
from collections.abc import Callable, Sequence
from itertools import pairwise
from typing import Any, TypeVar

from ._proto import probe_pb2 as probe

MAX_METRICS, NAME_BYTES, MAX_BOUNDS = 200, 128, 64
DEFAULT_BOUNDS = (*(float(f"{digit}e{power}") for power in range(-3, 6) for digit in (1, 2, 5)), 1e6)
READ_EVERY = 0.5  # seconds between two calls of a gauge's function

log = logging.getLogger("holdfast")


class Counter:
    """Counts events. Get one from a MetricGroup."""

    def __init__(self) -> None:
        self._count = 0

    def inc(self, n: int = 1) -> None:
        self._count += int(n)

    def dec(self, n: int = 1) -> None:
        self._count -= int(n)

    def get_count(self) -> int:
        return self._count

    def _fill(self, metric: probe.Metric) -> None:
        metric.counter = max(-(1 << 63), min(self._count, (1 << 63) - 1))


class Gauge:
    """A user function that supplies a metric, and its latest result."""

    def __init__(self, function: Callable[[], float]) -> None:
        self._function, self._value = function, math.nan

    def read(self) -> None:
        try:
            self._value = float(self._function())
        except Exception:
            self._value = math.nan  # the host leaves it out

    def _fill(self, metric: probe.Metric) -> None:
        metric.gauge = self._value


class Histogram:
    """Measures the distribution of values. Get one from a MetricGroup."""

    def __init__(self, bounds: Sequence[float]) -> None:
        self._bounds = tuple(map(float, bounds))
        if len(bounds) > MAX_BOUNDS or not all(a < b for a, b in pairwise((-math.inf, *self._bounds, math.inf))):
            raise ValueError(f"a histogram needs at most {MAX_BOUNDS} finite bounds in ascending order, got {bounds!r}")
        self._counts = [0] * (len(bounds) + 1)
        self._sum, self._min, self._max = 0.0, math.inf, -math.inf

    def update(self, value: float) -> None:
        """Adds a value. It ignores infinities and NaN."""
        if math.isfinite(value := float(value)):
            self._sum, self._min, self._max = self._sum + value, min(self._min, value), max(self._max, value)
            self._counts[bisect_left(self._bounds, value)] += 1

    def get_count(self) -> int:
        return sum(self._counts)

    def _fill(self, metric: probe.Metric) -> None:
        counts = self._counts[:]
        least, greatest = (self._min, self._max) if any(counts) else (0, 0)
        metric.histogram.CopyFrom(probe.Histogram(bounds=self._bounds, counts=counts, sum=self._sum, min=least, max=greatest))


M = TypeVar("M", Counter, Gauge, Histogram)


class Registry:
    """The metrics of an attempt. Any thread may call `proto`."""

    def __init__(self) -> None:
        self._all: dict[tuple[type, str, str, str], Any] = {}
        self._gauges: list[Gauge] = []
        self._read = -math.inf
        self.truncated = False

    def get(self, kind: type[M], uid: str, group: str, name: str, *arguments: Any) -> M:
        """Returns the metric with the given name, and creates it if necessary. A metric beyond the limits works, but is not
        reported.
        """
        if (known := self._all.get((kind, uid, group, name))) is not None:
            return known
        metric = kind(*arguments)
        if len(self._all) < MAX_METRICS and max(len(_encoded(group)), len(_encoded(name))) <= NAME_BYTES:
            self._all[kind, uid, group, name] = metric
            if isinstance(metric, Gauge):
                self._gauges.append(metric)
        elif not self.truncated:
            self.truncated = True
            log.warning(
                "%s: the metric %.128r and others are not reported: a subtask may have %d, with names and groups of up to %d "
                "bytes. Do not make names from keys or values", uid, name, MAX_METRICS, NAME_BYTES,
            )
        return metric

    def read_gauges(self, every: float = READ_EVERY) -> None:
        """Calls the functions of the gauges, unless that was done less than `every` seconds ago."""
        if self._gauges and time.monotonic() - self._read >= every:
            for gauge in self._gauges:
                gauge.read()
            self._read = time.monotonic()

    def shorten(self, timeout: float | None) -> float | None:
        """Returns the timeout of a wait, shortened so that the gauges stay fresh."""
        return READ_EVERY if self._gauges and (timeout is None or timeout > READ_EVERY) else timeout

    def proto(self) -> list[probe.Metric]:
        found = []
        for (_, uid, group, name), metric in self._all.copy().items():
            found.append(probe.Metric(operator_uid=uid, group=_encoded(group).decode(), name=_encoded(name).decode()))
            metric._fill(found[-1])
        return found


def _encoded(name: str) -> bytes:
    return name.encode(errors="replace")


class MetricGroup:
    """Creates the metrics of a function. The metrics appear on the nodes' Prometheus endpoint, in the console and in `holdfast
    metrics`, and start from zero in each attempt. Asking for a name again returns the same metric.

    A subtask reports up to 200 metrics, with names and groups of up to 128 bytes. Additional metrics cause a warning, and are not
    reported."""

    def __init__(self, registry: Registry, uid: str, group: str = "") -> None:
        self._registry, self._uid, self._group = registry, uid, group

    def add_group(self, name: str, extra: object = None) -> MetricGroup:
        """Returns a subgroup. The subgroup's name consists of the names of all enclosing groups, then `name` and `extra`, joined
        by dots.
        """
        parts = self._group or None, name, extra
        return MetricGroup(self._registry, self._uid, ".".join(str(part) for part in parts if part is not None))

    def counter(self, name: str) -> Counter:
        return self._registry.get(Counter, self._uid, self._group, str(name))

    def gauge(self, name: str, obj: Callable[[], float]) -> None:
        """Registers a gauge that reports the result of the function `obj`. That function is called about twice a second between
        two records, and cannot read keyed state."""
        if not callable(obj):
            raise TypeError(f"the gauge {name!r} needs a function that returns its value, got {obj!r}")
        self._registry.get(Gauge, self._uid, self._group, str(name), obj)

    def histogram(self, name: str, bounds: Sequence[float] = DEFAULT_BOUNDS) -> Histogram:
        """Returns a histogram whose buckets have the given upper bounds. The defaults are 0.001, 0.002, 0.005, 0.01 and so on up
        to a million."""
        return self._registry.get(Histogram, self._uid, self._group, str(name), bounds)

    def distribution(self, name: str) -> Histogram:
        """Returns a histogram, under PyFlink's name for it."""
        return self.histogram(name)
