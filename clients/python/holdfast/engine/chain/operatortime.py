"""The watermark, the data time and the timers of one operator."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from holdfast._proto import job_pb2 as job
from holdfast.engine.probe.totals import moment
from holdfast.engine.statecodec.keys import NULL
from holdfast.errors import StateError
from holdfast.timers import BEGIN_OF_TIME, DATA_TIME, END_OF_TIME, EVENT_TIME, PENDING, Domain, TimeDomain

from .builtin import OnTimer
from .datawait import DataWait
from .shortcuts import Series, Sweep
from .timerkeys import read_timer, timer_key, timer_keys, type_name, type_of
from .timerqueue import Group, Item, Timers

if TYPE_CHECKING:
    from .builtin import Builtin
    from .operators import Operator
    from .task import Task
    from .waiting import Waiting

LONGEST_NAME = 200  # characters
MOST_AT_END = 1000  # after the final watermark, a key may set at most this many event timers
SCALAR = {"int64": "int", "float64": "float", "bool": "bool"}  # maps the nodes' key type names to the names that timers use
DecodedTimer = tuple[int, str, Any]
"""The time and the name of a timer, and its key in the working copy's form."""


class OperatorTime:
    """The watermark and the timers of one operator, as its function sees them."""

    def __init__(self, operator: Operator, task: Task) -> None:
        self._operator, self._task = operator, task
        self.timers: dict[Domain, Timers] = {}
        self.reached: int = BEGIN_OF_TIME  # the watermark whose timers are firing or have fired
        self.data_time: int = BEGIN_OF_TIME  # the same for data time
        self.fired_through = BEGIN_OF_TIME  # the latest event timer that the final watermark has fired
        self.join_data_time = BEGIN_OF_TIME  # data time, or where the input ended; an as-of join keeps its rows from here on
        self.passed = BEGIN_OF_TIME  # the data time whose timers have all fired
        self.final_through = BEGIN_OF_TIME  # data time, frozen while timers fire whose results could overtake provisional ones
        self.newest_stamped = BEGIN_OF_TIME  # the highest timestamp that a provisional result may have
        self.has_begun = False  # the attempt's first watermark has reached it
        self._lag = 0  # how far its data time trails the subtask's, since upstream results may change
        self._ends_with_watermark = False
        self.loading = False  # it waits for its table, and none of its timers fires
        self.on_timer: OnTimer  # fires a timer of the current key
        self.sweep: Sweep | None = None  # fires many event timers at once
        self.series: Series | None = None
        self.waiting: Waiting | None = None  # of a user function with event timers
        self.check_restored: Callable[[], None] = lambda: None  # of a window or a join
        self.data_wait: DataWait | None = None  # unless its watermark follows the clock
        self._builtin = False
        self._key_type: str | None = None  # the key type as timers name it, once a timer was set
        self._set_at_end: dict[Any, int] = {}  # by the keys

    def attach_builtin(self, function: Builtin, data_timers: int | None) -> None:
        """Sets this object up for a window or a join. The argument is the id of the operator's `$data-time` state, if the job has
        that state.
        """
        self._builtin, self.loading = True, function.waits_for_tables
        self.check_restored = function.check_restored
        self.reached = self.newest_stamped = self._task.restored_watermarks.get(self._operator.uid, BEGIN_OF_TIME)
        if data_timers is not None:
            self.timers[DATA_TIME] = Timers(DATA_TIME, DATA_TIME, data_timers, self._task.copy)
            self._lag = function.data_time_lag
            self._ends_with_watermark = function.ends_with_watermark

    def may_have_provisional_results(self) -> bool:
        """Reports whether consumers may still keep some results of the operator apart."""
        if not self.has_begun:
            return self._task.is_restored
        return self.data_time < max(self.reached, self.newest_stamped + self._operator.flow.own_lag)

    def move_data_time(self, watermark: int, data_time: int | None, lagged: bool) -> None:
        """Adopts the times of the subtask. `lagged` says that earlier results may be provisional."""
        if data_time is None or DATA_TIME not in self.timers or self._ends_with_watermark and watermark == END_OF_TIME:
            data_time = watermark
        data_time = min(data_time, watermark)
        self.data_time = max(self.data_time, data_time if data_time == END_OF_TIME else data_time - self._lag)
        self._keep_join()
        if not lagged:
            self.final_through = self.data_time

    def _keep_join(self) -> None:
        """Updates `join_data_time`, and stops the data time of an interval join where the input has ended (15.11)."""
        ended_at, definition = self._task.time.joins_ended_at, self._operator.flow.definition
        if ended_at is None or definition is None:
            self.join_data_time = self.data_time
            return
        self.join_data_time = max(self.join_data_time, ended_at - self._lag)
        if definition.kind == job.OPERATOR_KIND_INTERVAL_JOIN:
            self.data_time = self.join_data_time

    def ended_through(self) -> int:
        """Returns `fired_through`, unless the operator is a join that the end of the input has left ready for a next run."""
        definition = self._operator.flow.definition
        if self._task.time.joins_ended_at is None or definition is None:
            return self.fired_through
        only_pairs = definition.kind == job.OPERATOR_KIND_INTERVAL_JOIN and not definition.left_outer
        return BEGIN_OF_TIME if only_pairs or definition.kind == job.OPERATOR_KIND_TABLE_JOIN_AS_OF else self.fired_through

    def timestamp(self) -> int | None:
        return self._task.timestamp()

    def watermark(self) -> int:
        reached: int = self.reached if self.data_wait else max(self.reached, self._task.time.watermark)
        return reached if self.waiting is None else self.waiting.watermark(reached)

    def processing_time(self) -> int:
        return self._task.copy.now()

    def set_timer(self, domain: Domain, timestamp: int, name: str) -> None:
        event = domain is EVENT_TIME
        if event and self.reached == END_OF_TIME and not self._builtin and not self._may_set_at_end():
            return
        due = (self.timers.get(domain) or self._timers(domain)).set(self._item(timestamp, name), timestamp)
        if due and domain is not DATA_TIME and not (event and self._task.strict):
            self._task.time.mark_overdue()
        if event and self.waiting is not None:
            self.waiting.add_timer(timestamp, name)

    def set_event_timers(self, timestamps: Iterable[int]) -> None:
        """Sets a join's timers for the current key, at times that are ahead of the watermark."""
        timers, operator = self.timers[EVENT_TIME], self._operator
        if self._task.copy.co_partitioned:
            for timestamp in timestamps:
                self.set_timer(EVENT_TIME, timestamp, "")
            return
        key, type_ = operator.encoded_key(), self._type()
        for timestamp in timestamps:
            timers.set(timer_key(timestamp, key, "", type_), timestamp)

    def notice_clock_stamp(self, timestamp: int) -> None:
        """Warns that the time of a processing-time timer becomes the event time for a downstream window or join."""
        tally = self._task.totals.of(self._operator.uid)
        if "clock-as-event-time" not in tally.notices:
            tally.notice("clock-as-event-time", (
                f"a processing-time timer has emitted a value with the clock's time, {moment(timestamp)}. Windows and joins "
                "after it treat that as the value's event time, not the time of any record. Use an event-time timer instead"
            ))

    def set_release_timer(self, timestamp: int, name: str) -> None:
        """Sets the internal timer that releases waiting records. The function never sees this timer."""
        self.timers[EVENT_TIME].set(self._item(timestamp, name), timestamp)
        if not self._task.strict:
            self._task.time.mark_overdue()

    def set_pending_timer(self, key: Any, name: str) -> None:
        """Sets a timer for the end of the batch, without a current key. The key is in the working copy's form."""
        self.timers[DATA_TIME].set(self._item(PENDING, name, held=key), PENDING)

    def set_timers(self, timestamp: int, keys: list[Any]) -> None:
        """Sets a window's event timer for each of the keys, which are in the working copy's form."""
        timers, operator = self.timers[EVENT_TIME], self._operator
        if self._task.undo is None and not self._task.copy.co_partitioned and not timers.is_due(timestamp):
            return timers.set_all(Group(timestamp, keys, self.items))
        for key in keys:
            operator.key, operator.tables[0].current = key, operator.tables[0].entries[key]
            self.set_timer(EVENT_TIME, timestamp, "")

    def items(self, timestamp: int, keys: list[Any]) -> list[bytes]:
        """Returns the unnamed timers of the given keys for one timestamp."""
        return timer_keys(timestamp, map(self._operator.keys.codec.encode, keys), self._type())

    def _type(self) -> str:
        """Returns the type of the keys as the timers name it."""
        keys = self._operator.keys
        if keys.known_type is None:  # only None has come
            return ""
        if self._key_type is None:
            plain = self._builtin and keys.is_known_at_restore(self._task.checkpoints)  # as other clients have it
            self._key_type = "" if plain else type_name(keys.known_type)
        return self._key_type

    def _may_set_at_end(self) -> bool:
        """Counts a timer that is set after the final watermark, and reports whether the key may still set the timer. The number
        is limited because such timers fire immediately, and so could set new timers forever.
        """
        if self.watermark() < END_OF_TIME:  # records still wait
            return True
        key = self._operator.held_key()
        count = self._set_at_end[key] = self._set_at_end.get(key, 0) + 1
        if count > MOST_AT_END:
            self._task.totals.of(self._operator.uid).notice("timers-at-end", (
                f"the input has ended, and the timers of the key {self._operator.current_key()!r:.60} keep setting new ones. "
                f"After {MOST_AT_END} for one key further ones are ignored, so that the job ends. To stop earlier, set no timer "
                "when current_watermark() is 2**63 - 1"
            ))
        return count <= MOST_AT_END

    def delete_timer(self, domain: Domain, timestamp: int, name: str) -> None:
        self._timers(domain).delete(self._item(timestamp, name))
        if domain is EVENT_TIME and self.waiting is not None:
            self.waiting.remove_timer(timestamp, name)

    def delete_former_timer(self, domain: TimeDomain, timestamp: int) -> None:
        """Deletes a window timer that an earlier release has set. Such timers always included their key's type."""
        self._timers(domain).delete(self._item(timestamp, "", former=True))

    def _timers(self, domain: Domain) -> Timers:
        try:
            return self.timers[domain]
        except KeyError:
            uid, what = self._operator.uid, "data time" if domain == DATA_TIME else domain.name.lower().replace("_", " ")
            raise StateError(
                f"operator {uid!r} has no timers of {what}: its function needs on_timer and a keyed stream"
            ) from None

    def _item(self, timestamp: int, name: str, former: bool = False, held: Any = None) -> Item:
        """Returns a timer of the current key, or of the key `held`."""
        operator, keys = self._operator, self._operator.keys
        if held is None:
            if operator.keyless:
                raise StateError("timers belong to a key, but this value has no key")
            held = operator.held_key()
        if name and ("\0" in name or len(name) > LONGEST_NAME):
            raise StateError(f"the name of a timer may have at most {LONGEST_NAME} characters, and no NUL: {name!r:.100}")
        type_ = type_name(keys.known_type) if former else self._key_type
        if type_ is None:
            type_ = self._type()
        if not self._task.copy.co_partitioned:
            return timer_key(timestamp, keys.codec.encode(held), name, type_)
        return timer_key(timestamp, keys.codec.encode(held[1]), name, type_), held[0]

    def decode_timer(self, item: Item) -> DecodedTimer:
        """Returns the time and the name of a timer, and its key in the working copy's form."""
        keys = self._operator.keys
        timestamp, key, name, type_ = read_timer(item if type(item) is bytes else item[0])
        if keys.known_type is None and key != NULL:
            keys.begin(type_of(type_ or SCALAR.get(keys.stored, "")))
        held = keys.read(key)
        return timestamp, name, held if type(item) is bytes else (item[1], held)
