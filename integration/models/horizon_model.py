#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of event time in SQL jobs (rules Q22 and Q23 of internal/sql/DESIGN.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

# Each row is a key and a window. The last one only moves time.
ROWS = ((0, 1), (0, 1), (1, 2), (0, 1), (1, 2), (1, 1), (0, 3))
SUBTASKS = (0, 1)
ROW, TIME = 'row', 'time'

CONFIGS = {'combiner': 'a combiner before the windows', 'lookup': 'a lookup before the windows, which may be held'}

MUTATIONS = {
    'time_overtakes': ('combiner', 'Q22: a combiner passes time on, and keeps its dead groups'),
    'prompt_after_lookup': ('lookup', 'Q22: time advances between steps after a lookup'),
    'no_stall': ('lookup', 'Q22: time advances at a step at which the lookup is held'),
    'first_stalls': ('lookup', 'Q22: only the first subtask learns that the lookup is held'),
    'own_horizon': ('combiner', 'Q23: a restored subtask knows only what it has dropped itself'),
}

Rows = frozenset[int]
NONE: Rows = frozenset()


class Subtask(NamedTuple):
    queue: tuple[tuple[str, int], ...] = ()
    rows: Rows = NONE
    time: int = 0                # the windows before this one are complete
    dropped: int = 0


class State(NamedTuple):
    position: int = 0
    kept: Rows = NONE            # the rows in the combiner or the lookup
    passed: int = 0
    subtasks: tuple[Subtask, ...] = (Subtask(), Subtask())
    written: Rows = NONE
    late: Rows = NONE
    rescales: int = 0


def newest(position: int) -> int:
    return max((window for _, window in ROWS[:position]), default=0)


def enqueue(s: State, index: int, frame: tuple[str, int]) -> State:
    subtask = s.subtasks[index]
    return s._replace(subtasks=put(s.subtasks, index, subtask._replace(queue=(*subtask.queue, frame))))


def send(s: State, rows: Rows) -> State:
    for row in sorted(rows):
        s = enqueue(s, (ROWS[row][0] + s.rescales) % 2, (ROW, row))
    return s._replace(kept=s.kept - rows)


def expire(s: State, index: int) -> State:
    subtask = s.subtasks[index]
    dead = frozenset(row for row in subtask.rows if ROWS[row][1] < subtask.time)
    if {ROWS[row] for row in dead} & {ROWS[row] for row in s.written}:
        raise Violation('a window is written twice')
    subtask = subtask._replace(rows=subtask.rows - dead, dropped=max([subtask.dropped, *(ROWS[row][1] for row in dead)]))
    return s._replace(subtasks=put(s.subtasks, index, subtask), written=s.written | dead)


class Horizons:
    checks = ('complete',)
    stuck = {'complete': 'stuck: a row is neither written nor counted'}

    def __init__(self, config: str, mutation: Optional[str]) -> None:
        self.combines = config == 'combiner'
        self.mutation = mutation

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[tuple[str, bool, State]]:
        if any(ROWS[row][1] >= newest(row) for row in s.late):
            raise Violation('a row in order is late')
        if s.position < len(ROWS):
            yield f'the source reads row {s.position}', True, s._replace(position=s.position + 1, kept=s.kept | {s.position})
        if s.passed < newest(s.position):
            yield 'the sender passes time on', True, self.pass_time(s, newest(s.position))
        for index in SUBTASKS:
            if s.subtasks[index].queue:
                yield f'subtask {index} takes a frame', True, self.take(s, index)
        stepped = self.step(send(s, s.kept), SUBTASKS)
        yield 'a step', True, stepped
        if not self.combines:
            unaware = {'no_stall': SUBTASKS, 'first_stalls': SUBTASKS[1:]}.get(self.mutation or '', ())
            yield 'a step at which the lookup is held', False, self.step(s, unaware)
        if s.rescales == 0:
            yield 'a step and a rescale', False, self.rescale(stepped)

    def pass_time(self, s: State, time: int) -> State:
        if self.combines and self.mutation != 'time_overtakes':
            s = send(s, frozenset(row for row in s.kept if ROWS[row][1] < time))
        for index in SUBTASKS:
            s = enqueue(s, index, (TIME, time))
        return s._replace(passed=time)

    def take(self, s: State, index: int) -> State:
        subtask = s.subtasks[index]
        kind, number = subtask.queue[0]
        if kind == TIME:
            subtask = subtask._replace(time=number)
        elif ROWS[number][1] <= subtask.dropped:
            s = s._replace(late=s.late | {number})
        else:
            subtask = subtask._replace(rows=subtask.rows | {number})
        s = s._replace(subtasks=put(s.subtasks, index, subtask._replace(queue=subtask.queue[1:])))
        prompt = self.combines or self.mutation == 'prompt_after_lookup'
        return expire(s, index) if kind == TIME and prompt else s

    def step(self, s: State, advancing: tuple[int, ...]) -> State:
        for index in SUBTASKS:
            while s.subtasks[index].queue:
                s = self.take(s, index)
            if index in advancing:
                s = expire(s, index)
        return s

    def rescale(self, s: State) -> State:
        highest = 0 if self.mutation == 'own_horizon' else max(subtask.dropped for subtask in s.subtasks)
        subtasks = tuple(Subtask(rows=s.subtasks[1 - index].rows, dropped=max(highest, s.subtasks[index].dropped)) for index in SUBTASKS)
        return s._replace(subtasks=subtasks, passed=0, rescales=1)

    def complete(self, s: State) -> bool:
        return len(s.written | s.late) == len(ROWS) - 1

    def judged(self, s: State, check: str) -> bool:
        return True


if __name__ == '__main__':
    sys.exit(Runner(__doc__, CONFIGS, MUTATIONS, (), {}, Horizons).main())
