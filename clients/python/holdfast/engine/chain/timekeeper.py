"""Time in a chain: its watermark, and when the timers of its operators fire (docs/internals/protocol.md, 15)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sized
from typing import TYPE_CHECKING

from holdfast._proto import job_pb2 as job
from holdfast.timers import BEGIN_OF_TIME, BOTH, DATA_TIME, END_OF_TIME, EVENT_TIME, PENDING, PROCESSING_TIME, Domain

from .datawait import DataWait
from .operatortime import DecodedTimer
from .resultflow import FOREVER
from .timerqueue import NEVER, SWEPT, Timers
from .timershortcuts import firing_of

if TYPE_CHECKING:
    from .operators import Operator
    from .task import Task

ALL_COVERED = 1 << 61  # above the id of any checkpoint; added to PENDING, it is still before any real time


class Timekeeper:
    """Holds the watermark of a chain and fires its timers, operator by operator, between two records."""

    def __init__(self, task: Task) -> None:
        self._task = task
        self.watermark = BEGIN_OF_TIME  # the newest watermark whose timers have fired
        self.pause: Callable[[bool], None] = lambda _: None
        """Called between two timers if there are events, since a cut may be made there. It is also called, with True, before a
        group of timers fires.
        """
        self.events: Sized = ()  # of the attempt
        self.on_overdue: Callable[[], None] = lambda: None  # called when a timer is due before the next record
        self.near_limit = False  # a window holds too much state that only revisions need
        self.joins_ended_at: int | None = None  # the data time of joins, if the end of the input closes only windows
        self.tables_ended = False  # the as-of join at the head of the chain gets no more rows
        self.covered = ALL_COVERED
        """The newest checkpoint whose values the table join at the head of the chain may release (15.13). A value that waits for
        the checkpoint n has an event timer at PENDING + n.
        """
        self._operators: list[Operator] = []  # in the order of the chain
        self._waiting: list[Operator] = []  # those whose time waits for the data, with or without timers
        self._has_longest_wait = False  # the clock ends the wait of one of them
        self._overdue = False
        self.fired = False  # a timer has fired since the attempt last sent its output
        self.fired_since_pause = 0  # timers
        self.series_length = SWEPT  # it shrinks if events interrupt a series, so that few timers are put back

    def add(self, operator: Operator) -> None:
        """Adds an operator with timers. The operators downstream of that operator must be added first."""
        if operator not in self._operators:
            self._operators.insert(0, operator)

    def wait_for_data(self, operator: Operator, longest: int) -> None:
        """Makes the watermark of an operator follow data time, but wait for at most `longest` ms by the clock."""
        operator.time.data_wait = DataWait(operator.flow.watermark_lag(), longest, operator.time.reached)
        self._waiting.append(operator)
        self._has_longest_wait |= longest != FOREVER

    def mark_overdue(self) -> None:
        """Notes that a timer was set for a past time."""
        if not self._overdue:
            self._overdue = True
            self.on_overdue()

    def next(self) -> int:
        """Returns the earliest clock time at which a timer may be due, or the end of time if there are no timers."""
        return min((timers.next for _, timers in self._timers_of(PROCESSING_TIME)), default=NEVER)

    def advance(self, watermark: int, data_time: int | None = None, tables_loading: bool = False) -> None:
        """Advances the watermark. Each operator emits its pending revisions, adopts the new times, and fires its timers.
        `data_time` is the time that the records alone have reached, if that time is earlier than the watermark."""
        if self._has_longest_wait:
            self.tick()  # values whose wait has ended go before the time that has waited with them
        for operator in (*self._operators, *(one for one in self._waiting if not one.time.timers)):
            self._advance_operator(operator, watermark, data_time, tables_loading)
        self.watermark = max(self.watermark, watermark)

    def _advance_operator(self, operator: Operator, watermark: int, data_time: int | None, tables_loading: bool) -> None:
        task, time = self._task, operator.time
        event_timers, data_timers = time.timers.get(EVENT_TIME), time.timers.get(DATA_TIME)
        of_subtask = watermark
        if time.data_wait is not None:
            watermark = time.data_wait.watermark_of(watermark, data_time, task.copy.host_ms())
        previous = time.reached if time.has_begun else BEGIN_OF_TIME
        lagged = time.may_have_provisional_results()
        just_loaded = time.loading and not (tables_loading if task.has_data_time else watermark == BEGIN_OF_TIME)
        if not time.has_begun:
            time.has_begun = watermark > BEGIN_OF_TIME
            time.reached = watermark  # revisions that were pending at the checkpoint need to know which sessions are closed
        if data_timers is not None:
            self._revise(operator, data_timers)
        time.reached = max(previous, watermark)
        time.loading = time.loading and not just_loaded
        time.move_data_time(of_subtask, data_time, lagged)
        if time.loading:
            return
        definition = operator.flow.definition
        if event_timers is not None and (operator.flow.awaits_table or definition is not None and definition.waits_for_table):
            self._fire(operator, event_timers, PENDING + self.covered)
        elif event_timers is not None and (just_loaded or watermark > previous or not task.strict):
            self._fire(operator, event_timers, max(watermark, PENDING + ALL_COVERED) if just_loaded else watermark)
        if data_timers is not None and time.data_time > BEGIN_OF_TIME:
            self._fire(operator, data_timers, time.data_time)
        elif data_timers is not None:
            self._revise(operator, data_timers)
        time.passed = time.final_through = time.data_time

    def close_processing_windows(self) -> None:
        """Emits the windows in processing time that are open at the end of the input (15.4)."""
        for operator, timers in self._timers_of(PROCESSING_TIME):
            if operator.flow.definition is not None and operator.flow.definition.windows.processing_time:
                self._fire(operator, timers, END_OF_TIME)
                self.tick()

    def ended_through(self) -> int | None:
        """Returns the time of the latest window or join timer that the final watermark has fired, or None if no such timer has
        fired.
        """
        times = [operator.time for operator, _ in self._timers_of(DATA_TIME)]
        return max((time.ended_through() for time in times if time.reached == END_OF_TIME), default=None)

    def revise(self) -> None:
        """Emits the revisions that the records of a batch have asked for."""
        for operator, timers in self._timers_of(DATA_TIME):
            self._revise(operator, timers)

    def _revise(self, operator: Operator, timers: Timers) -> None:
        definition = operator.flow.definition
        timeless = definition is not None and definition.kind == job.OPERATOR_KIND_TABLE_JOIN  # its stream may have no time yet
        if (operator.time.has_begun or timeless) and (timers.has_due() or timers.next <= PENDING):
            self._fire(operator, timers, PENDING)

    def check_restored(self) -> None:
        """Lets each window and join check the state that the attempt starts with."""
        for operator, _ in self._timers_of(DATA_TIME):
            operator.time.check_restored()

    def stored_timers(self, operator: Operator, domain: Domain) -> Iterator[DecodedTimer]:
        """Yields the time, the name and the key of each timer that the node stores for an operator. It may be called in the
        middle of a record."""
        timers, after = operator.time.timers.get(domain), b""
        while timers is not None and not self._task.copy.has_all_keys():
            page = self._task.ask_in_record(timers.table, END_OF_TIME, after)
            for item in zip(page.timers, page.groups) if page.groups else page.timers:
                yield operator.time.decode_timer(item)
            if page.next is None or not page.timers:
                return
            after = page.timers[-1]

    def tick(self) -> None:
        """Fires the due processing-time timers, and the timers that were set for a past time."""
        if self._overdue:
            self._overdue = False
            domains = (PROCESSING_TIME,) if self._task.strict else BOTH
            for operator, timers in self._timers_of(*domains):
                if timers.has_due():
                    self._fire(operator, timers, BEGIN_OF_TIME - 1)
                elif timers.next <= PENDING and timers.domain is EVENT_TIME and operator.time.waiting is not None:
                    self._fire(operator, timers, PENDING)  # records are released before the first watermark too
            self.revise()
        if self.next() <= (now := self._task.copy.host_ms()):
            for operator, timers in self._timers_of(PROCESSING_TIME):
                self._fire(operator, timers, now)
            self.revise()

    def _timers_of(self, *domains: Domain) -> list[tuple[Operator, Timers]]:
        """Returns the timers of all operators, in the order of the chain."""
        return [
            (operator, operator.time.timers[domain]) for operator in self._operators for domain in domains
            if domain in operator.time.timers
        ]

    def _fire(self, operator: Operator, timers: Timers, until: int) -> None:
        firing_of(operator, timers).run(until)
