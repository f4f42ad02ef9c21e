"""How the functions of a program are called: with one value, or with all values of a batch."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from functools import partial
from itertools import chain, compress, repeat
from typing import Any

from holdfast.asynccalls import AsyncMap
from holdfast.changes import Change, filtered
from holdfast.engine.statecodec.codec import same
from holdfast.engine.statecodec.copies import UNCHANGING, copied, copied_each, listed
from holdfast.errors import USER_CODE, blame
from holdfast.functions import AtRecord, OnTimerContext, ProcessContext, collected, is_async, is_tagged, method
from holdfast.timers import EVENT_TIME, PENDING, TimeDomain

from .builtin import Builtin
from .firing import timer_unit
from .operators import Operator
from .shortcuts import shortcuts_of
from .stages import Columns, Each
from .task import Task
from .waiting import RELEASE

ASYNC_CAPACITY = 100
"""The maximum number of concurrent calls of a coroutine function on a stream without keys. This is Flink's default."""

MANY = 1000  # the number of timer contexts that are cached


def _listed(results: Any) -> list[Any]:
    """Returns a list of the values that a function returned or yields. A generator is run to completion here."""
    return list(results or ())


def each(
    kind: str, operator: Operator, function: Any, out: Each, sides: dict[str, Any], argument: int = 0, shares: bool = False
) -> Each:
    """Returns a function that handles one value. Side outputs are keyed by the ids of their tags, and values that nobody reads
    are dropped. The results are copied unless `shares` is set."""
    own, unchanging = same if shares else copied, UNCHANGING
    call, task, uid = method(kind, function, argument), operator.task, operator.uid
    if is_async(call):
        call = task.waiting(call, single=kind in ("Map", "Filter", "CoMap"))  # type: ignore[union-attr]
    marked = partial(task.function_times.marked, uid=uid)
    if isinstance(function, Builtin):
        function.connect(out, sides, own)
        shortcuts = shortcuts_of(function, task)
        operator.time.on_timer = marked(shortcuts.timer_handler(function.on_timer))
        operator.time.sweep = marked(shortcuts.sweeper())
        operator.time.series = marked(shortcuts.series())
        task.time.add(operator)
        return marked(shortcuts.value_handler(call, argument))
    context, counts, emitted = ProcessContext(operator), task.totals.counts, task.totals.of(uid).output()

    def map_(value: Any) -> None:
        try:
            result = call(value)
            counts[emitted] += 1
            out(result if type(result) in unchanging else own(result))
        except USER_CODE as error:
            blame(error, uid)
            raise

    def filter_(value: Any) -> None:
        try:
            if type(value) is Change and operator.filters_rows:
                kept = value = filtered(call, operator.is_applied, value)
            else:
                kept = call(value)
            if kept:
                counts[emitted] += 1
                out(value)
        except USER_CODE as error:
            blame(error, uid)
            raise

    def flat_map(value: Any) -> None:
        try:
            for result in call(value) or ():
                counts[emitted] += 1
                out(result if type(result) in unchanging else own(result))
        except USER_CODE as error:
            blame(error, uid)
            raise

    def process(value: Any) -> None:
        try:
            for result in call(value, context) or ():
                if type(result) is tuple and is_tagged(result):
                    sides.get(result[0].tag_id, _dropped)(own(result[1]))
                else:
                    counts[emitted] += 1
                    out(result if type(result) in unchanging else own(result))
        except USER_CODE as error:
            blame(error, uid)
            raise

    def redirect(to: Each) -> None:
        nonlocal out
        out = to

    handle: Each = {"Map": map_, "Filter": filter_, "FlatMap": flat_map}.get(kind.removeprefix("Co"), process)
    if operator.time.timers:
        _let_timers_fire(operator, function, out, sides, own)
    task.samples.tap(emitted).intercept(out, redirect)
    if operator.time.waiting is not None:
        handle = operator.time.waiting.guard(argument, handle)
    return marked(handle)


def _let_timers_fire(operator: Operator, function: Any, out: Each, sides: dict[str, Any], own: Each) -> None:
    """Calls a function's `on_timer` for each of its timers. Each call is a separate unit."""
    task, fire = operator.task, function.on_timer
    counts, emitted = task.totals.counts, task.totals.of(operator.uid).output()
    taken = getattr(function, "_take_timer", None)  # runs outside the unit, and returns False to ignore the timer
    contexts: dict[tuple[TimeDomain, str], OnTimerContext] = {}  # the contexts for the most recent timer names
    describe = partial(timer_unit, operator)
    if is_async(fire):
        fire = task.waiting(fire, single=False)

    def deliver(timestamp: int, domain: TimeDomain, name: str) -> None:
        context = contexts.get((domain, name))
        if context is None:
            if len(contexts) == MANY:
                contexts.clear()
            context = contexts[domain, name] = OnTimerContext(operator, domain, name)
        for result in fire(timestamp, context) or ():
            if type(result) is tuple and is_tagged(result):
                sides.get(result[0].tag_id, _dropped)(own(result[1]))
            else:
                counts[emitted] += 1
                out(result if type(result) in UNCHANGING else own(result))

    def on_timer(timestamp: int, domain: TimeDomain, name: str) -> None:
        waiting = operator.time.waiting
        if timestamp == PENDING and name == RELEASE:
            if waiting is not None:  # otherwise the state has been dropped
                waiting.release()
            return
        if waiting is not None and domain is EVENT_TIME:
            waiting.remove_timer(timestamp, name)  # even if the function fails
        before = counts[emitted]
        if taken is None or taken(timestamp, name):
            task.units.run(operator, describe, deliver, timestamp, domain, name)
        if domain is not EVENT_TIME and counts[emitted] > before and operator.flow.feeds_event_time:
            operator.time.notice_clock_stamp(timestamp)

    def redirect(to: Each) -> None:
        nonlocal out
        out = to

    task.samples.tap(emitted).intercept(out, redirect)
    operator.time.on_timer = task.function_times.marked(on_timer, operator.uid)
    task.time.add(operator)


def _dropped(*_: Any) -> None:
    pass


def columns(kind: str, operator: Operator, function: Any, out: Columns, sides: dict[str, Any]) -> Columns:
    """Returns a function that processes a batch of values, for a user function without side effects. It also tracks the record
    that each value came from.
    """
    context = (ProcessContext(operator),) if kind == "Process" else ()
    task = operator.task
    capacity = function.capacity if isinstance(function, AsyncMap) else ASYNC_CAPACITY
    call = _columns_of(method(kind, function), context, kind, task, operator.uid, capacity)
    task.least = max(task.least or 1, capacity if is_async(method(kind, function)) else 1)

    def map_(values: list[Any], records: Sequence[int]) -> None:
        results, _, records = call(values, records)
        out(results, records)

    def matches() -> Any:
        test = method(kind, function)
        return task.waiting(test, single=True) if is_async(test) else test

    def filter_(values: list[Any], records: Sequence[int]) -> None:
        if values and type(values[0]) is Change and operator.filters_rows:
            values, _, records = task.for_each(partial(filtered, matches(), operator.is_applied), values, records, operator.uid)
            wanted = [value is not None for value in values]
        else:
            wanted, values, records = call(values, records)
        kept = list(compress(values, wanted))
        out(kept, records[: len(kept)] if len(kept) in (0, len(values)) else list(compress(records, wanted)))

    def flat_map(values: list[Any], records: Sequence[int]) -> None:
        results, _, records = call(values, records)
        values, records = list(chain.from_iterable(results)), [record for record, some in zip(records, results) for _ in some]
        if context and tuple in set(map(type, values)):
            values, records = _main(values, records, sides)
        out(values, records)

    return task.function_times.marked({"Map": map_, "Filter": filter_}.get(kind, flat_map), operator.uid)


def _main(values: list[Any], records: list[int], sides: dict[str, Any]) -> tuple[list[Any], list[int]]:
    """Emits the results that are meant for side outputs, and returns the others."""
    tagged = list(map(is_tagged, values))
    if True in tagged:
        for tag, out in sides.items():
            wanted = [has_tag and value[0].tag_id == tag for has_tag, value in zip(tagged, values)]
            out([value for _, value in compress(values, wanted)], list(compress(records, wanted)))
        main = [not has_tag for has_tag in tagged]
        return list(compress(values, main)), list(compress(records, main))
    return values, records


def _columns_of(
    call: Callable[..., Any], context: tuple[Any, ...], kind: str, task: Task, uid: str, capacity: int
) -> Callable[[list[Any], Sequence[int]], tuple[list[Any], list[Any], Sequence[int]]]:
    """Calls a function with each value of a batch. Calls of a coroutine function run concurrently."""
    single, copies = kind in ("Map", "Filter"), kind != "Filter" and not task.reuses_objects
    if not is_async(call):
        keep = (copied_each if copies else None) if single else partial(map, listed if copies else _listed)
        return lambda values, records: task.for_each(call, values, records, uid, *map(repeat, context), keep=keep)

    async def result(value: Any) -> Any:
        return copied(await call(value))

    def begin(value: Any, record: int) -> Any:
        if context:  # for a call that runs concurrently with others
            return collected(call(value, AtRecord(context[0], task.time_of(record))))
        return (result if copies else call)(value) if single else collected(call(value))

    def fresh(value: Any) -> Any:
        return copied(value) if task.retries and not task.reuses_objects else value

    def outcome(value: Any, record: int, first: list[Any]) -> Any:
        """Returns the result of a completed call. On a retry, calls the function again."""
        return first.pop().result() if first else task.wait_for(begin(value, record))

    async def begun(values: list[Any], records: Sequence[int]) -> list[Any]:
        """Starts the calls, waits until they end, and returns them. If a failure ends the attempt, the unfinished calls are
        cancelled.
        """
        calls = [asyncio.ensure_future(begin(fresh(value), record)) for value, record in zip(values, records)]
        until = asyncio.FIRST_EXCEPTION if task.tolerance is None else asyncio.ALL_COMPLETED
        for late in (await asyncio.wait(calls, return_when=until))[1]:
            late.cancel()
        return calls

    def all_of(values: list[Any], records: Sequence[int]) -> tuple[list[Any], list[Any], Sequence[int]]:
        parts = []
        for i in range(0, len(values), capacity):
            part, of = values[i : i + capacity], records[i : i + capacity]
            done = [(*found, call) for *found, call in zip(part, of, task.wait_for(begun(part, of))) if call.done()]
            some, of, calls = map(list, zip(*done))
            parts.append(task.for_each(outcome, some, of, uid, of, ([call] for call in calls)))
        results, values, records = (list(chain.from_iterable(column)) for column in zip(*parts)) if parts else ([], [], [])
        return results, values, records

    return all_of
