"""The rule by which timers fire."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Any

from holdfast.engine.records.failures import Unit
from holdfast.engine.state.workingcopy import NO_ENTRY
from holdfast.errors import USER_CODE, Failure
from holdfast.timers import END_OF_TIME, EVENT_TIME, Domain, TimeDomain

from .envelope import OF_RECORD
from .operatortime import DecodedTimer
from .timerqueue import Item, Timers
from .units import fatal

if TYPE_CHECKING:
    from .operators import Operator

PAGE = 4096  # how many timers are fetched at a time, with the state of their keys


def timer_unit(operator: Operator, timestamp: int, domain: Domain, name: str) -> Unit:
    """Describes a timer of the current key on which user code has failed."""
    domain_name = "processing time" if domain is TimeDomain.PROCESSING_TIME else "event time"
    content = {"timer": {"timestamp": timestamp, "domain": domain_name, "name": name}}
    return Unit("timer", operator.uid, operator.current_key(), f"the timer of {timestamp}", content, timestamp)


class Firing:
    """Fires the due timers of one operator and domain, one by one, in the order of time and key. A checkpoint may be cut between
    any two."""

    def __init__(self, operator: Operator, timers: Timers) -> None:
        self._operator = operator
        self._timers = timers
        self._task = operator.task
        self._keeper = operator.task.time
        self._page: dict[Item, DecodedTimer] = {}  # timers that are decoded already
        self._previous: DecodedTimer | None = None  # the timer that fired last
        self._previous_item: Item = b""
        self._input_has_ended = timers.domain is EVENT_TIME and operator.time.reached == END_OF_TIME

    def run(self, until: int) -> None:
        """Fires the timers up to a time, including those that are set meanwhile."""
        operator, timers, task = self._operator, self._timers, self._task
        for item in self._due(until):
            timer = self._page.pop(item, None) or operator.time.decode_timer(item)
            if timer == self._previous and item > self._previous_item:  # another program has set it too, with its key type
                timers.delete(item)
                continue
            timestamp, name, key = timer
            self._previous, self._previous_item = timer, item
            self._begin(timestamp)
            self._keeper.fired_since_pause += 1
            timers.delete(item)
            if task.undo is not None:
                task.undo.steps.clear()
            operator.use_key(key)
            try:
                operator.time.on_timer(timestamp, timers.domain, name)
            except Failure:
                raise
            except USER_CODE as error:  # outside of any unit: a stored value cannot be read
                raise fatal(error, timer_unit(operator, timestamp, timers.domain, name)) from error
            task.envelope = OF_RECORD
            if task.undo is not None:
                task.units.settle()
        for table in operator.tables:
            table.current = NO_ENTRY

    def _due(self, until: int) -> Iterator[Item]:
        return self._timers.due(until, self._task.ask_due, self._load_page)

    def _begin(self, timestamp: int) -> None:
        """Makes a timer current. Before that, the attempt handles its events, and sends the output of each page of timers."""
        keeper, task = self._keeper, self._task
        if self._input_has_ended and timestamp > self._operator.time.fired_through:
            self._operator.time.fired_through = timestamp
        if keeper.fired_since_pause > PAGE:
            keeper.fired_since_pause = 0
            keeper.pause(True)
        elif keeper.events:
            keeper.pause(False)
        keeper.fired = True
        task.hand, task.several = ((), (), 0), False
        task.envelope = timestamp, None

    def _load_page(self, items: list[Item]) -> None:
        self._keeper.fired_since_pause = 0
        self._keeper.pause(True)
        self._page = dict(zip(items, map(self._operator.time.decode_timer, items)))
        self._fetch({key for _, _, key in self._page.values()})

    def _fetch(self, keys: set[Any]) -> None:
        """Fetches the state of many keys at a time."""
        missing = [(table, keys.difference(table.entries)) for table in self._operator.tables]
        if any(wanted for _, wanted in missing):
            self._task.fetch([(table, wanted) for table, wanted in missing if wanted])
