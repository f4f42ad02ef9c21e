"""Time windows: which windows a record belongs to, and when windows begin and end. All times are in ms since 1970."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import date, datetime, timedelta, timezone, tzinfo
from math import gcd
from typing import Literal, NamedTuple
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from ._proto import job_pb2 as job
from .engine.statecodec.copies import UNCHANGING
from .errors import JobProgramError

Duration = timedelta | int
"""A timedelta, or a number of ms."""

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)
EARLIEST, LATEST = -62_135_510_400_000, 253_402_214_400_000  # roughly the range that datetime supports in every zone
DAY = 86_400_000
FIRST_MONDAY = 4 * DAY
MONTHS = {"month": 1, "quarter": 3, "year": 12}
CYCLE_DAYS, CYCLE_MONTHS = 146_097, 4800  # 400 years, after which the calendar repeats


def milliseconds(what: str, duration: Duration, least: int = 1) -> int:
    """Converts a user-supplied duration to ms."""
    if isinstance(duration, timedelta):
        ms, rest = divmod(duration, timedelta(milliseconds=1))
        if rest:
            raise JobProgramError(f"{what} must be a whole number of milliseconds, but is {duration}")
    elif type(duration) is int:
        ms = duration
    else:
        raise JobProgramError(f"{what} must be a timedelta or a number of milliseconds, not {duration!r}")
    if ms < least:
        raise JobProgramError(f"{what} must be at least {least} ms, but is {ms} ms")
    return ms


class _Span(NamedTuple):
    start: int
    end: int


class TimeWindow(_Span):
    """The time from `start` up to, but not including, `end`, in ms since 1970. Windows with the same start and end are equal.

    `is_revision` is true for a result that replaces any earlier result of this window, because records arrived after the clock
    had closed the window. For a session, `replaces` lists the windows whose results this result replaces."""

    is_revision = False
    replaces = ()  # type: tuple[TimeWindow, ...]
    zone = timezone.utc  # type: tzinfo

    @property
    def start_time(self) -> datetime:
        """`start` as a datetime in the time zone of the windows, or in UTC if they have none."""
        return _utc(self.start).astimezone(self.zone)

    @property
    def end_time(self) -> datetime:
        """`end` as a datetime, in the same zone as `start_time`."""
        return _utc(self.end).astimezone(self.zone)

    def max_timestamp(self) -> int:
        """Returns the last ms of the window, which is the timestamp of its results."""
        return self.end - 1


UNCHANGING.add(TimeWindow)


class LocalClock:
    """Slices of time that follow the local clock of a time zone. A slice begins when that clock first shows a multiple of the
    slice's size, so days have 23, 24 or 25 hours. If the UTC offset changes by whole slices, the slices continue as if the offset
    had not changed, so the hour that occurs twice has two sets of slices."""

    def __init__(self, size: int, offset: int, zone: tzinfo) -> None:
        self._size, self._offset, self._zone = size, offset, zone

    def start(self, time: int) -> int:
        """Returns the start of the slice that contains a moment."""
        ahead = _ahead(self._at(time))
        start = time - (time + ahead - self._offset) % self._size
        local = self._at(start)
        set_back = _ahead(local.replace(fold=0)) - _ahead(local)  # not 0 during a repeated hour
        if (_ahead(local) - ahead) % self._size == 0 == set_back % self._size:
            return start
        return self._first(self._floor(self._shown(time)))

    def end(self, start: int) -> int:
        """Returns the end of a slice, given its start."""
        end = self.start(start + self._size)
        return end if end > start else self._first(self._floor(self._shown(start)) + self._size)

    def _floor(self, shown: int) -> int:
        return shown - (shown - self._offset) % self._size

    def _shown(self, time: int) -> int:
        """Returns the highest time that the local clock has shown so far."""
        local = self._at(time)
        ahead, before = _ahead(local), _ahead(local.replace(fold=0))
        return time + ahead if ahead == before else self._change(time + ahead - before, time) + before - 1

    def _first(self, shown: int) -> int:
        """Returns the first moment at which the local clock shows the given time or a later one."""
        if not EARLIEST < shown < LATEST:
            return shown - _ahead(self._at(shown))
        local = _utc(shown).replace(tzinfo=self._zone)
        before, after = _ahead(local), _ahead(local.replace(fold=1))
        return shown - before if before >= after else self._change(shown - after, shown - before)

    def _change(self, before: int, after: int) -> int:
        """Returns the moment, between two given moments, at which the UTC offset changes."""
        new = _ahead(self._at(after))
        while after - before > 1:
            middle = (before + after) // 2
            if _ahead(self._at(middle)) == new:
                after = middle
            else:
                before = middle
        return after

    def _at(self, time: int) -> datetime:
        return _utc(min(max(time, EARLIEST), LATEST)).astimezone(self._zone)


class LocalCalendar(LocalClock):
    """Slices that each span a fixed number of months, counted from January, in the local time of a time zone."""

    def __init__(self, months: int, offset: int, zone: tzinfo) -> None:
        super().__init__(months * 31 * DAY, offset, zone)
        self._months = months

    def start(self, time: int) -> int:
        return self._begin(self._month(time))

    def end(self, start: int) -> int:
        return self._begin(self._month(start) + self._months)

    def _month(self, time: int) -> int:
        """Returns the first month of the slice that contains the given moment. Months are counted from 1970."""
        cycles, days = divmod((self._shown(time) - self._offset) // DAY, CYCLE_DAYS)
        day = EPOCH + timedelta(days=days)
        month = cycles * CYCLE_MONTHS + (day.year - 1970) * 12 + day.month - 1
        return month - month % self._months

    def _begin(self, month: int) -> int:
        cycles, month = divmod(month, CYCLE_MONTHS)
        days = (date(1970 + month // 12, month % 12 + 1, 1) - EPOCH.date()).days
        return self._first((cycles * CYCLE_DAYS + days) * DAY + self._offset)


def _utc(time: int) -> datetime:
    return EPOCH + timedelta(milliseconds=time)


def _ahead(local: datetime) -> int:
    """Returns how far a local clock is ahead of UTC."""
    return local.utcoffset() // timedelta(milliseconds=1)  # type: ignore[operator]


class TimeWindows:
    """Windows of a fixed size that start every `slide` ms. Time is cut into slices, each of which is wholly inside or outside any
    window. A record is thus added once, however many windows contain the record. With `months`, the windows follow the calendar,
    and the size and slide are only bounds."""

    def __init__(
        self, size: int, slide: int, offset: int = 0, zone: tzinfo | None = None, event_time: bool = True, months: int = 0
    ) -> None:
        self.size, self.slide, self.offset, self.event_time = size, slide, offset, event_time
        self._step, self.zone, self.span, self._months = gcd(size, slide), zone, size + slide, months
        self._clock = None if zone is None else LocalClock(slide, offset, zone)
        if months:
            self._clock = LocalCalendar(months, offset, zone or timezone.utc)
        self._ends: dict[int, int] = {}
        self._newest = (0, 0)  # the slice that was asked for last

    def definition(self) -> job.WindowDefinition:
        zone = "" if self.zone is None else getattr(self.zone, "key", None) or str(self.zone)
        size, slide = (0, 0) if self._months else (self.size, self.slide)
        return job.WindowDefinition(
            size_ms=size, slide_ms=slide, months=self._months, offset_ms=self.offset % self.slide,
            time_zone="" if zone == "UTC" else zone, processing_time=not self.event_time,
        )

    def slice_of(self, time: int) -> int:
        """Returns the start of the slice that contains a moment."""
        if self._clock is None:
            return time - (time - self.offset) % self._step
        if not self._newest[0] <= time < self._newest[1]:
            start = self._clock.start(time)
            self._newest = start, self._after(start)
        return self._newest[0]

    def slices_of(self, times: Sequence[int]) -> list[int]:
        """Returns the slice that contains each of the given moments."""
        if self._clock is not None:
            return list(map(self.slice_of, times))
        step, offset = self._step, self.offset
        return [time - (time - offset) % step for time in times]

    def slice_end(self, slice_: int) -> int:
        """Returns the end of a slice."""
        return slice_ + self._step if self._clock is None else self._after(slice_)

    def end(self, start: int) -> int:
        """Returns the end of the window that begins with the given slice."""
        if self._clock is None:
            return start + self.size
        for _ in range(self.size // self.slide):
            start = self._after(start)
        return start

    def starts(self, slice_: int) -> Sequence[int]:
        """Returns the starts of the windows that contain a slice, in order. There may be none, because a slide larger than the
        size leaves gaps."""
        if self._clock is None:
            last = slice_ - (slice_ - self.offset) % self.slide
            return range(last - (last + self.size - slice_ - 1) // self.slide * self.slide, last + 1, self.slide)
        starts = [slice_]
        while len(starts) < self.size // self.slide:
            starts.append(self._clock.start(starts[-1] - 1))
        return starts[::-1]

    def next_end(self, slice_: int, after: int) -> int | None:
        """Returns the earliest window end after the given time, among the windows that contain the given slice. Returns None if
        there is none.
        """
        if self._clock is None:
            before = (slice_ if slice_ > after else after) - self.size  # the window begins after this
            start = before - (before - self.offset) % self.slide + self.slide
            return start + self.size if start <= slice_ else None
        return next((end for end in map(self.end, self.starts(slice_)) if end > after), None)

    def last_end(self, slice_: int) -> int:
        """Returns the end of the last window that contains a slice."""
        return self.end(slice_) if self._clock is not None else slice_ - (slice_ - self.offset) % self.slide + self.size

    def ending_at(self, end: int) -> int | None:
        """Returns the start of the window with this end, or None if there is none."""
        if self._clock is None:
            return None if (end - self.size - self.offset) % self.slide else end - self.size
        start = self.starts(self.slice_of(end - 1))[0]
        return start if self.end(start) == end else None

    def assign(self, time: int) -> list[TimeWindow]:
        """Returns all windows that contain a moment, in order."""
        return [TimeWindow(start, self.end(start)) for start in self.starts(self.slice_of(time))]

    def _after(self, start: int) -> int:
        end = self._ends.get(start)
        if end is None:
            if len(self._ends) > 10_000:
                self._ends.clear()
            end = self._ends[start] = self._clock.end(start)  # type: ignore[union-attr]
        return end


class SessionWindows:
    """Windows that end when a key has received no value for the length of the gap."""

    def __init__(self, gap: int, event_time: bool = True) -> None:
        self.gap, self.span, self.event_time = gap, gap, event_time

    def definition(self) -> job.WindowDefinition:
        return job.WindowDefinition(gap_ms=self.gap, processing_time=not self.event_time)


def zone_of(name: str | tzinfo | None) -> tzinfo | None:
    """Returns a time zone by its name, such as Europe/Berlin."""
    if hasattr(name, "localize"):  # without that method, a zone of pytz gives each local time its offset of the 19th century
        name = getattr(name, "zone", None) or name
    if not isinstance(name, str):
        return name
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        hint = "a name such as Europe/Berlin; where the system has no time zones, install the package tzdata"
        raise JobProgramError(f"there is no time zone {name!r}: use {hint}") from None


def _windows(size: Duration, slide: Duration, offset: Duration, zone: str | tzinfo | None, event_time: bool) -> TimeWindows:
    size, slide = milliseconds("the size of a window", size), milliseconds("the slide of windows", slide)
    shift = milliseconds("the offset of windows", offset, -(1 << 62))
    if zone is not None and size % slide:
        raise JobProgramError(
            f"with a time zone, the window size must be a multiple of the slide, but {size} ms is not a multiple of {slide} ms"
        )
    if abs(shift) >= slide:
        what = "size" if slide == size else "slide"
        raise JobProgramError(f"the offset of windows must be less than their {what} of {slide} ms, but is {shift} ms")
    return TimeWindows(size, slide, shift, zone_of(zone), event_time)


class TumblingEventTimeWindows:
    """Consecutive windows of a fixed size, by event time."""

    @staticmethod
    def of(size: Duration, offset: Duration = 0, time_zone: str | tzinfo | None = None) -> TimeWindows:
        """Returns windows that start at multiples of the size since 1970, plus the offset. The windows follow UTC, or the clock
        of a given time zone, in which a day may have 23, 24 or 25 hours."""
        return _windows(size, size, offset, time_zone, True)


class SlidingEventTimeWindows:
    """Overlapping windows of a fixed size, by event time."""

    @staticmethod
    def of(size: Duration, slide: Duration, offset: Duration = 0, time_zone: str | tzinfo | None = None) -> TimeWindows:
        """Like TumblingEventTimeWindows.of, but a new window starts every `slide`."""
        return _windows(size, slide, offset, time_zone, True)


class CalendarWindows:
    """A window for each week, month, quarter or year, by the timestamps of the records."""

    @staticmethod
    def of(
        unit: Literal["week", "month", "quarter", "year"], offset: Duration = 0, time_zone: str | tzinfo | None = None
    ) -> TimeWindows:
        """Returns windows that follow the calendar in UTC or in a time zone. Weeks begin on Monday. An offset shifts the windows
        on the zone's clock. Weeks may be shifted by any duration, and the other units only forward, by less than 28 days."""
        shift = milliseconds("the offset of windows", offset, -(1 << 62))
        if unit == "week":
            return _windows(7 * DAY, 7 * DAY, (FIRST_MONDAY + shift) % (7 * DAY), time_zone, True)
        if not isinstance(unit, str) or unit not in MONTHS:
            raise JobProgramError(f'the unit of calendar windows must be "week", "month", "quarter" or "year", not {unit!r}')
        if not 0 <= shift < 28 * DAY:
            raise JobProgramError(f"the offset of a {unit} must be at least 0 and less than 28 days, but is {shift} ms")
        longest = MONTHS[unit] * 31 * DAY
        return TimeWindows(longest, longest, shift, zone_of(time_zone), True, MONTHS[unit])


class EventTimeSessionWindows:
    """Session windows by event time. A key's session ends after a gap without records."""

    @staticmethod
    def with_gap(gap: Duration) -> SessionWindows:
        return SessionWindows(milliseconds("the gap of sessions", gap), True)


class TumblingProcessingTimeWindows:
    """Consecutive windows of a fixed size, by the clock of the nodes."""

    @staticmethod
    def of(size: Duration, offset: Duration = 0, time_zone: str | tzinfo | None = None) -> TimeWindows:
        return _windows(size, size, offset, time_zone, False)


class SlidingProcessingTimeWindows:
    """Overlapping windows of a fixed size, by the clock of the nodes."""

    @staticmethod
    def of(size: Duration, slide: Duration, offset: Duration = 0, time_zone: str | tzinfo | None = None) -> TimeWindows:
        return _windows(size, slide, offset, time_zone, False)


class ProcessingTimeSessionWindows:
    """Session windows by the clock of the nodes. A key's session ends after a gap without records."""

    @staticmethod
    def with_gap(gap: Duration) -> SessionWindows:
        return SessionWindows(milliseconds("the gap of sessions", gap), False)
