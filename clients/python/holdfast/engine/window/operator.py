"""The common base of all window operators."""

from __future__ import annotations

import dataclasses
import pickle
from collections.abc import Callable, Iterable, Sequence
from functools import reduce
from operator import attrgetter
from typing import Any, NamedTuple

from holdfast._proto import job_pb2 as job
from holdfast.aggregates import ToList
from holdfast.engine.aggregate.accumulators import Accumulators
from holdfast.engine.chain.builtin import UPGRADE, Builtin
from holdfast.engine.probe.totals import moment
from holdfast.engine.provisional.inputs import Input, Inputs, Results, is_input_timer
from holdfast.engine.records.failures import Unit
from holdfast.engine.records.stamps import PLAIN, REVISION, Label
from holdfast.engine.state.workingcopy import Entry
from holdfast.errors import USER_CODE, StateError
from holdfast.functions import OutputTag, RuntimeContext, default_name, instance
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, PENDING, TimeDomain
from holdfast.timewindows import TimeWindow
from holdfast.windowfunctions import emitter, in_zone

from .joining import Join, pair_unit
from .windowstate import OpenWindows, PartFormat, Parts, WindowState, former_windows, wrapped_sides

EARLY, REVISE = "early", "revise:"
"""The name of the timers for early results, and the prefix of the timers for pending revisions. EARLY is followed by a colon and
the start of the window if only the window's provisional inputs have changed."""
MOST_KEPT = 1024  # a key with more closed parts than this asks the node to advance data time
INPUTS_PER_SECOND = 20_000  # with this many provisional inputs, a key's early results are a second or more apart
FARTHEST = 1 << 62  # the distance from 1970, in ms, beyond which a part cannot be stored
SMALL = (int, float)  # accumulators that never grow
NUMBER_BYTES = 24  # the maximum size of a number in JSON
Span = tuple[int, int]
"""The earliest and the latest time of some values."""


def _size(accumulator: Any) -> int:
    return len(accumulator) if type(accumulator) in (bytes, str) else NUMBER_BYTES


def _raise(error: BaseException) -> None:
    raise error


@dataclasses.dataclass(frozen=True)
class Plan:
    """The program's settings for its windows."""

    windows: Any
    aggregates: tuple[Any, ...]
    names: tuple[str, ...] = ()  # the names of the aggregates; a single one may have none
    type: Any = None  # the accumulator type of a single aggregate
    function: Any = None  # called with each result
    keyed: bool = True
    lateness: int = 0  # ms
    late: OutputTag | None = None  # where late values go
    early: int = 0  # ms between early results, or 0 if there are none
    join: Join | None = None  # set for a window join, whose values are pairs of a side (0 or 1) and a value


class Occasion(NamedTuple):
    """Why a window emits a result."""

    revision: bool = False
    optional: bool = False  # the revision is due only to allowed lateness or early results
    early: bool = False
    replaces: Sequence[tuple[int, int]] = ()  # sessions


FIRST = Occasion()


class WindowOperator(Builtin):
    """The base of window operators. The state of a key consists of parts, which are slices, sessions or blocks.

    A window *fires* when the watermark reaches the window's last millisecond. The window is *closed* when the watermark has also
    passed the allowed lateness. The window is *given up*, and its content is dropped, when the horizon has passed the allowed
    lateness too. A record that arrives between closing and giving up revises the window's result.

    Provisional inputs are added to a part only once they are final. Results are computed from the parts and those inputs."""

    _fields: int  # the kind of its parts

    def __init__(self, plan: Plan) -> None:
        self._plan, self._windows, self._lateness, self.late_tag = plan, plan.windows, plan.lateness, plan.late
        self._accumulators = Accumulators(plan.aggregates, plan.type, plan.names)
        self._add, self._format = self._accumulators.add, PartFormat(self._fields, self._accumulators.codec)
        self._lists = [i for i, aggregate in enumerate(plan.aggregates) if isinstance(aggregate, ToList)]
        self.__name__ = plan.function and default_name(plan.function) or "window"
        self._event: bool = plan.windows.event_time
        own = TimeDomain.EVENT_TIME if self._event else TimeDomain.PROCESSING_TIME
        self.time_domains = tuple(TimeDomain) if plan.early else (own,)

    def definition(self) -> job.OperatorDefinition:
        plan = self._plan
        found = job.OperatorDefinition(
            kind=job.OPERATOR_KIND_WINDOW if plan.join is None else job.OPERATOR_KIND_WINDOW_JOIN,
            windows=plan.windows.definition(), allowed_lateness_ms=plan.lateness, late_output=plan.late is not None,
            early_results_ms=plan.early,
        )
        if plan.join is not None:
            found.left_outer = plan.join.left
            found.wrapped_states.extend(wrapped_sides(plan.join.types))
        else:
            found.aggregates.extend(self._accumulators.definitions())
            if self._lists and plan.aggregates[self._lists[0]].type is None:
                found.wrapped_states.append("window-values")
        return found

    def open(self, runtime_context: RuntimeContext) -> None:
        super().open(runtime_context)
        operator, plan, name = self._operator, self._plan, self._accumulators.codec.name.replace(":", "-")
        stored = OpenWindows(f"windows-{name}", encode=self._format.encode, decode=self._format.decode)
        self._state: WindowState = operator.keyed_state(stored)
        self._former: WindowState | None = operator.former_state(OpenWindows("windows"))
        self._table = self._state.table
        if self._lists:
            self._values = plan.aggregates[self._lists[0]].open(operator.keyed_state)
        self._inputs, self._results = Inputs(operator, self._event), Results(operator)
        self._function = instance(plan.function)
        if hasattr(self._function, "open"):
            self._function.open(runtime_context)
        self._emit = in_zone(emitter(self._function, plan.keyed, bool(self._lists) and not plan.names, self._time), plan.windows)
        self._next_time: Callable[[], int] = self._own_time
        if self._task is not None:
            self._revises = self._event and (plan.late is None or self._task.withdraws)
            self._by_arrival = self._task.strict
            self._grace = operator.flow.own_lag - self._lateness == 1 and self._task.withdraws  # 1 ms more for sessions
            self._closed_through = self._task.closed_windows.get(operator.uid, BEGIN_OF_TIME - 1)

    def close(self) -> None:
        if hasattr(self._function, "close"):
            self._function.close()

    def __call__(self, *args: Any, **named: Any) -> Any:
        """Calls the decorated function, for unit tests."""
        return self.__wrapped__(*args, **named)  # type: ignore[attr-defined]

    # Values

    def process_element(self, value: Any, argument: int = 0) -> None:
        if self._former is not None:
            self._convert()
        if self._results.stale:
            self._results.stale.clear()
        if (label := self._label(argument)) is None:
            self._take(value, self._now())
        else:
            self._take_labeled(value, self._now(), label)
        if self._results.stale:
            self._results.end()

    def process_element1(self, value: Any) -> None:
        self.process_element((0, value), 1)

    def process_element2(self, value: Any) -> None:
        if self._operator.keys.has_null and self._operator.current_key() is None:  # it matches nothing
            return
        self.process_element((1, value), 2)

    def _take(self, value: Any, time: int) -> None:
        raise NotImplementedError

    def take_times(self, times: Sequence[int]) -> None:
        """Receives the timestamps of the next values, for `quick`. A value with a label has the lowest possible timestamp."""
        self._next_time = iter(times).__next__

    def _own_time(self) -> int:
        return self._now() if self._task.current_label() is None else BEGIN_OF_TIME

    def quick(self, take: Callable[[Any], None], argument: int = 0) -> Callable[[Any], None]:
        if not self._event or self._plan.early or self._lists:
            return take
        handle = self._quick(take)

        def after_converting(value: Any) -> None:
            self._convert()
            handle(value)

        return handle if self._former is None else after_converting

    def _quick(self, take: Callable[[Any], None]) -> Callable[[Any], None]:
        """Returns a fast handler for the case in which an on-time value changes nothing but an accumulator."""
        return take

    def reads_values(self) -> bool:
        return not self._accumulators.only_counts or self.late_tag is not None

    def combiner(self, argument: int = 0) -> Callable[..., bool] | None:
        plain = self._event and not self._plan.early and len(self._operator.tables) == 1 and self._accumulators.combines
        return self._combine if plain else None

    def _combine(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int]) -> bool:
        """Adds the values of a batch by key and part. If any value might be late or might fail, returns False and leaves the
        batch to `process_element`."""
        earliest, latest = min(times), max(times)
        if earliest <= max(self._time.reached, self._closed_through, -FARTHEST) or latest >= FARTHEST - self._windows.span:
            return False
        return self._add_all(entries, values, times, (earliest, latest))

    def _add_all(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> bool:
        """Adds the values if they are all on time. Otherwise changes nothing and returns False."""
        try:
            changes = self._changes(entries, values, times, span)
        except USER_CODE:
            return False  # the error recurs later, with the record that causes it
        if changes is not None:
            self._apply(changes, values, times)
        return changes is not None

    def _changes(self, entries: Sequence[Entry], values: list[Any], times: Sequence[int], span: Span) -> list[Any] | None:
        """Computes the changes that values cause, for `_apply`, without applying those changes. Returns None if the values must
        be handled one by one.
        """
        return None

    def _apply(self, changes: list[Any], values: list[Any], times: Sequence[int]) -> None:
        """Applies the changes. Nothing here can fail."""

    def _has_room(self, entries: Iterable[Entry], parts: int) -> bool:
        """Reports whether each key can take the given number of additional numeric parts and still stay far below the size limit.
        """
        most = max(map(len, filter(None, map(attrgetter("value"), entries))), default=0) + parts
        return most * (self._format.head_bytes + NUMBER_BYTES * len(self._plan.aggregates)) <= self._table.most() // 2

    def _now(self) -> int:
        """Returns the time that assigns the current value to its windows."""
        if not self._event:
            return self._time.processing_time()
        time = self._time.timestamp()
        if time is None:
            raise StateError("the record has no time, so it belongs to no window: give its source a timestamp assigner")
        return time

    def _reached(self) -> int:
        """Returns the newest ms that has fully passed."""
        return self._time.reached if self._event else self._time.processing_time() - 1

    def _given_up(self, last: int, reached: int) -> bool:
        """Reports whether the window whose last millisecond is `last` accepts no more values."""
        horizon = reached
        if self._revises and (data_time := self._time.data_time) <= reached and data_time < END_OF_TIME:
            horizon = data_time - self._grace
        return last + self._lateness <= horizon or last <= self._closed_through

    def _too_late(self, value: Any, time: int) -> None:
        self._late(value if self._plan.join is None else value[1], time, "its window is closed")

    def _added(self, value: Any, place: int, held: Any) -> Any:
        """Adds a value to an accumulator and returns the updated accumulator."""
        if not -FARTHEST < place < FARTHEST - self._windows.span:
            raise ValueError(f"the record has the time {place}, which is outside the range of ms since 1970 that windows support")
        if self._lists:
            count = held and (held[self._lists[0]] if self._plan.names else held)
            self._values.add(place, self._task.copy.arrival() if self._by_arrival else count or 0, value)
        return self._add(value, held)

    def _keep(self, held: Parts, grown: Any) -> None:
        """Stores the key's parts, unless they have become too large. `grown` is the accumulator that has grown."""
        self._table.put(self._table.current, held)
        if type(grown) not in SMALL or len(held) > MOST_KEPT:
            self._check_size(held, grown)

    def _check_size(self, held: Parts, grown: Any) -> None:
        if self._estimate(held, grown) > self._table.most() // 2:
            self._table.check(self._table.current, self._table.most())

    def _estimate(self, held: Parts, like: Any) -> int:
        """Estimates the size of the parts, assuming that all accumulators are as large as the given one."""
        size = sum(map(_size, like)) if self._plan.names else _size(like)
        return len(held) * (self._format.head_bytes + size)

    def _note_kept(self, held: Parts, closed: int, like: Any) -> None:
        """Asks the node to advance data time when a key holds too many `closed` parts, which only revisions need."""
        if closed > MOST_KEPT or like is not None and self._estimate(held, like) * closed // len(held) > self._table.most() // 2:
            self._task.time.near_limit = True

    def _mark_changed(self, held: Parts, part: int) -> None:
        """Notes a part for the next early results."""
        if self._plan.early and part not in held.changed:
            held.changed |= {part}
            self._wake_early(EARLY)

    def _wake_early(self, name: str) -> None:
        """Sets the timer for the next early results. Each result reads all provisional inputs of the key, so the interval is
        lengthened for a key with many inputs. The interval grows by doubling, which keeps the number of distinct timers small.
        """
        now, every = self._time.processing_time(), self._plan.early
        while self._inputs.exist and every < self._inputs.count() // INPUTS_PER_SECOND * 1000:
            every *= 2
        self._time.set_timer(TimeDomain.PROCESSING_TIME, now - now % every + every, name)

    def _revise_later(self, name: str) -> None:
        """Schedules a single revision for the end of the batch, however many values arrive before then."""
        self._time.set_timer(DATA_TIME, PENDING, REVISE + name)

    # Provisional inputs

    def _take_labeled(self, value: Any, time: int, label: Label) -> None:
        """Handles a value that derives from a provisional or revised result. Without event time, each new result counts as a
        value.
        """
        if label.stamp is not None and self._event and self._admits(time):
            self._take_provisional(value, time, label)
        elif label.revision and (label.stamp is None or self._event) and not self._skips(time):
            self._too_late(value, time)
        else:
            self._take(value, time)

    def _take_provisional(self, value: Any, time: int, label: Label) -> None:
        """Stores a provisional value separately, replacing its earlier versions. A value that cannot be stored is treated as
        final.
        """
        had = self._has_inputs(time)
        admitted = self._inputs.admit(label, time)
        if admitted.late:
            return self._too_late(value, time)
        kept = admitted.provisional is not None and self._inputs.keep(admitted, self._set_aside(value))
        if kept or admitted.replaced:
            self._inputs_changed(time, had)
        if not (kept or admitted.outdated):
            self._take(value, time)

    def _set_aside(self, value: Any) -> bytes | None:
        """Returns the data of a provisional input: an accumulator if accumulators can be merged, and otherwise the value itself.
        """
        if self._accumulators.merges:
            return self._accumulators.codec.encode(self._add(value, None))
        stored = self._values.encode(value) if self._lists else None
        if self._lists and not self._plan.names:
            return stored
        try:
            data = pickle.dumps(value, 5)
        except Exception:
            return None
        self._add(value, None)  # a value that the aggregate refuses fails now, as a record
        return data

    def _value_aside(self, kept: Input) -> Any:
        return self._values.decode(kept.data) if self._lists and not self._plan.names else pickle.loads(kept.data)

    def _merged_with(self, kept: Input, held: Any) -> Any:
        accumulator = self._accumulators.codec.decode(kept.data)
        return accumulator if held is None else self._accumulators.merge(held, accumulator)

    def _included(self, kept: Input, held: Any) -> Any:
        """Adds an input that has become final to an accumulator, and returns the result."""
        if self._accumulators.merges:
            return self._merged_with(kept, held)
        return self._added(self._value_aside(kept), kept.time, held)

    def _settle_inputs(self, timestamp: int, domain: Any, name: str) -> None:
        """Removes the inputs that a timer withdraws, or folds in the inputs that are final by now."""
        if withdrawn := self._inputs.take_withdrawn(name):
            return self._inputs_changed(withdrawn[0].time, True)
        by_data = domain is DATA_TIME and timestamp != PENDING  # content that data time has passed may be dropped now
        for kept in self._inputs.take_final(END_OF_TIME if by_data else timestamp):
            self._run(self._operator, self._describe_input, self._fold, kept)

    def _describe_input(self, kept: Input) -> Unit:
        what = f"a provisional input of {moment(kept.time)}"
        return Unit("result", self._operator.uid, self._operator.current_key(), what, {"result": repr(kept.data)}, kept.time)

    def _skips(self, time: int) -> bool:
        """Reports whether a time is between two windows."""
        return False

    def _admits(self, time: int) -> bool:
        """Reports whether a value with this timestamp belongs to a window that is not given up."""
        raise NotImplementedError

    def _has_inputs(self, time: int) -> bool:
        """Reports whether a time has provisional inputs, for `_inputs_changed`. Window kinds that do not need this information
        report False.
        """
        return False

    def _inputs_changed(self, time: int, had: bool) -> None:
        """Updates the results for a timestamp whose provisional inputs have changed. `had` says whether the timestamp had
        provisional inputs before.
        """

    def _fold(self, kept: Input) -> None:
        """Adds a provisional input to the accumulators permanently. This changes no result."""

    # Results. Each method gets the accumulators of the window's parts, and the range of positions of the window's values.

    def _result(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> None:
        self._run(self._operator, self._describe, self._compute, window, parts, start, end)

    def _emitter(self, window: TimeWindow) -> Callable[[list[Any]], None]:
        """Returns a faster `_result` for a window whose timers fire, in a program that never undoes a unit."""
        if self._function is not None or not self._accumulators.combines or self._plan.names:
            return lambda parts: self._result(window, parts, *window)
        whole: Any = sum if self._accumulators.only_counts else self._accumulators.whole
        counts, emitted, out = self._counts, self._emitted, self._out

        def emit(parts: list[Any]) -> None:
            try:
                if type(value := whole(parts)) not in SMALL:
                    return self._put_out((value,), window.end - 1)
                counts[emitted] += 1
                out(value)
            except USER_CODE as error:
                self._run(self._operator, lambda _: self._describe(window, parts, *window), _raise, error)

        return emit

    def _give(self, window: TimeWindow, parts: list[Any], why: Occasion = FIRST) -> None:
        """Emits the labeled result of a time window, if the window has a value."""
        if not parts and not self._inputs.has(window.start, window.end - 1):
            return
        compute = self._compute
        if why.revision:
            window = TimeWindow(*window)
            window.is_revision, window.replaces = True, tuple(TimeWindow(*span) for span in why.replaces)
        if why.revision and not why.optional:
            compute = self._compute_revision
            self._note_revision(window)
        task = self._task
        before, task.label = task.label, self._label_of(window, why)
        try:
            self._run(self._operator, self._describe, compute, window, parts, *window)
        finally:
            task.label = before

    def _label_of(self, window: TimeWindow, why: Occasion) -> Label:
        last, results = window.end - 1, self._results
        if (why.revision or why.early or results.may_change(last)) and results.can_stamp(last):
            return results.label((window.start, window.end, 0, 0), why.revision, why.early or last <= self._time.data_time)
        if not why.revision or why.optional and (not self._event or results.stamps or not self._task.withdraws):
            return PLAIN  # an optional revision that cannot be withdrawn would be lost if it counted as late
        return REVISION

    def _withdraw(self, start: int, end: int) -> None:
        """Withdraws the results that a window has emitted so far."""
        self._results.withdraw((start, end, 0, 0), end - 1)

    def _note_revision(self, window: TimeWindow) -> None:
        if "revised" in self._tally.notices:
            return
        effect = f"Sinks and functions after it see both results, and later windows and joins count the second as late. {UPGRADE}"
        if self._task.withdraws:
            effect = (
                "Later windows, joins and upsert tables replace the earlier result. Kafka, printed output and keyed functions "
                "see both, unless final() comes before them"
            )
        self._tally.notice("revised", (
            f"the input of the window that ends at {moment(window.end)} changed after the window had closed, so its whole "
            f"result was emitted again. {effect}"
        ))

    def _value(self, parts: list[Any], start: int, end: int) -> Any:
        aside: list[tuple[int, Any]] = []
        if self._inputs.exist and (inputs := self._inputs.between(start, end - 1)):
            held = reduce(self._accumulators.merge, parts) if parts else None
            for kept in inputs:
                if self._accumulators.merges:
                    held = self._merged_with(kept, held)
                else:
                    aside.append((kept.time, self._value_aside(kept)))
                    held = self._add(aside[-1][1], held)
            parts = [held]
        value = self._accumulators.whole(parts)
        if self._lists:
            values = self._values.between(start, end, self._by_arrival, aside)
            if not self._plan.names:
                return values
            for i in self._lists:
                value[i] = values
        return value

    def _compute_revision(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> None:
        self._counts[self._tally.revised] += 1
        self._compute(window, parts, start, end)

    def _compute(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> None:
        value = self._value(parts, start, end) if self._lists or self._inputs.exist else self._accumulators.whole(parts)
        join = self._plan.join
        if join is None:
            results = (value,) if self._function is None else self._emit(self._operator.current_key(), window, value)
            self._put_out(results, window[1] - 1)
            return
        lefts, rights = value
        for left in lefts:
            for right in rights or ([None] if join.left else []):
                self._run(self._operator, self._describe_pair, self._pair, window, left, right)

    def _pair(self, window: TimeWindow, left: Any, right: Any) -> None:
        self._put_out(self._plan.join.results(self._fresh(left), self._fresh(right)), window.end - 1)  # type: ignore[union-attr]

    def _describe_pair(self, window: TimeWindow, left: Any, right: Any) -> Unit:
        unit = pair_unit(self._operator, left, right, window.end - 1)
        return unit._replace(content=unit.content | {"window": window._asdict()})

    def _describe(self, window: TimeWindow, parts: list[Any], start: int, end: int) -> Unit:
        content: dict[str, Any] = {"window": window._asdict()}
        try:
            value = self._value(parts, start, end)
            if self._plan.names:
                value = dict(zip(self._plan.names, value))
            content["values" if self._lists and not self._plan.names else "result"] = value
        except USER_CODE:
            content["accumulators"] = [self._shown(part) for part in parts]
        what = f"the window from {moment(window.start)} to {moment(window.end)}"
        return Unit("window", self._operator.uid, self._operator.current_key(), what, content, window.end - 1)

    def _shown(self, held: Any) -> Any:
        try:
            return self._accumulators.shown(held)
        except USER_CODE:  # its type has changed
            return repr(held)

    # Timers

    def on_timer(self, timestamp: int, domain: Any, name: str) -> None:
        if self._former is not None and self._convert() and name != EARLY:
            return  # the timers of the new form include this one
        if self._results.stale:
            self._results.stale.clear()
        if self._inputs.exist:
            self._settle_inputs(timestamp, domain, name)
        if name and is_input_timer(domain, name) or self._table.current.value is None and not self._inputs.exist:
            return
        held = self._state.to_change()
        before = len(held), held.changed, held.notes  # a timer changes no accumulator
        if name and name.startswith(EARLY):
            self._early(held, self._reached(), name.removeprefix(EARLY).removeprefix(":"))
        elif domain is not DATA_TIME:
            self._over(held, timestamp if self._event else timestamp - 1)
        elif name:
            self._revise(held, name.removeprefix(REVISE))
        else:
            self._passed(held)
        if before != (len(held), held.changed, held.notes):
            self._state.put(held)
        if self._results.stale:
            self._results.end()

    def _wake(self, at: int, reached: int) -> None:
        if self._event:
            Builtin._wake(self, at if at > reached else at + self._grace, END_OF_TIME if at <= reached else reached)
        else:
            self._time.set_timer(TimeDomain.PROCESSING_TIME, at + 1, "")  # the clock has to pass this ms

    def _over(self, held: Parts, at: int) -> None:
        """Emits the windows whose last ms is the given time, and cleans up."""

    def _passed(self, held: Parts) -> None:
        """Handles a data-time timer."""
        self._tidy(held, self._time.reached)

    def _tidy(self, held: Parts, reached: int) -> None:
        """Drops the parts that are given up, and sets the timers for the rest. All windows up to `reached` have fired."""

    def _revise(self, held: Parts, name: str) -> None:
        """Emits a pending revision."""

    def _early(self, held: Parts, reached: int, name: str) -> None:
        """Emits early results for the windows that have changed and not fired. If a window start is given, emits only that
        window's result.
        """

    # State of earlier releases

    def _convert(self) -> bool:
        """Moves the key's data from the former state to the current one, and reports whether there was any."""
        former: Any = self._former
        if former.table.current.value is None:
            return False
        timer, parts, changed = former_windows(former.table.current.value)
        former.put(None)
        if timer is not None and self.time_domains:
            domain = TimeDomain.EVENT_TIME if self._event else TimeDomain.PROCESSING_TIME
            self._time.delete_former_timer(domain, timer if self._event else timer + 1)
        held = Parts()
        held.changed = frozenset(changed) & frozenset(parts)
        self._adopt(held, parts, timer or 0)
        self._state.put(held)
        return True

    def _adopt(self, held: Parts, parts: dict[int, Any], timer: int) -> None:
        """Adds the parts from the former state, and sets their timers. `timer` is the time of the former state's timer, which had
        not fired yet.
        """
        raise NotImplementedError
