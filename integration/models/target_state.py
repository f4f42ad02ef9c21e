# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rules K1 to K8 and K12: two publishers of one gathered sink, on a target that has no epoch.

A row is (unit, subtask). Both publishers may report to the log, as after a fork, until a restore makes the first one a zombie.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation, put

SUBTASKS, MAX_ENTRIES, BAD_ROW, NO_MARKER = 2, 3, (1, 1), -1


class Log(NamedTuple):
    newest: int = 0
    entries: tuple = ()     # (first unit, last unit) of each unit or pack that waits
    published: int = 0
    opened: bool = False
    border: int = 0         # set by a restore
    finished: bool = False  # the restored job may publish its own output


class Target(NamedTuple):
    marker: int = NO_MARKER
    closed: bool = False
    rows: tuple = ()        # what readers have seen, in order, dead letters included
    staged: tuple = ()      # rows that the newest commit record names, and that are not revealed


class Publisher(NamedTuple):
    step: str = 'read'
    found: tuple = ()       # (marker, closed)
    log: Log = Log()        # the leader's answer


class State(NamedTuple):
    log: Log
    target: Target
    publishers: tuple
    lost: bool = False      # the target was restored from a backup
    stopped: bool = False


Step = tuple[str, bool, State]


def rows_of(first: int, last: int) -> tuple:
    return tuple((unit, subtask) for unit in range(first, last + 1) for subtask in range(SUBTASKS))


class Sink:
    checks = ('done',)
    stuck = {'done': 'output is missing for ever, or checkpoints stop, and nobody is asked'}

    def __init__(self, mutation: Optional[str], units: int, has: tuple) -> None:
        self.mutation, self.units, self.has = mutation, units, has

    def initial(self) -> State:
        return State(Log(), Target(), (Publisher(), Publisher()))

    def succ(self, s: State) -> Iterator[Step]:
        self.check(s)
        if s.stopped:
            return
        yield from self.cluster(s)
        if 'backup' in self.has and not s.lost:
            for n in range(NO_MARKER, s.target.marker):
                yield 'the target is restored from a backup', False, s._replace(target=Target(n, rows=rows_of(1, n)), lost=True)
        for i in () if 'away' in self.has else (0, 1):
            yield f'publisher {i} crashes', False, self.at(s, i, Publisher())
            for text, after in self.publisher(s, i):
                yield f'publisher {i} {text}', True, after

    def check(self, s: State) -> None:
        rows, retained = s.target.rows, s.log.newest - 1
        if rows != rows_of(1, len(rows) // SUBTASKS):
            raise Violation('readers see rows twice, with a hole, or a part of a checkpoint')
        if s.stopped and not s.lost:
            raise Violation('a person is asked although the target has lost nothing')
        if not s.log.border and any(first <= retained < last for first, last in s.log.entries):
            raise Violation('a retained checkpoint cannot name exactly its own output')

    def cluster(self, s: State) -> Iterator[Step]:
        log, entries = s.log, s.log.entries
        if log.border:
            return
        waiting = log.newest - log.published if self.mutation == 'units_counted' else len(entries)
        if log.newest < self.units and waiting < MAX_ENTRIES:
            n = log.newest + 1
            yield f'checkpoint {n} completes', True, s._replace(log=log._replace(newest=n, entries=entries + ((n, n),)))
        if 'packs' in self.has and len(entries) > 1 and (entries[1][1] < log.newest or self.mutation == 'pack_spans_retained'):
            yield 'two entries are packed', True, s._replace(log=log._replace(entries=((entries[0][0], entries[1][1]),) + entries[2:]))
        for border in range(1, log.newest + 1) if 'restore' in self.has else ():
            heir = log._replace(border=border, entries=tuple(e for e in entries if e[1] <= border))
            yield f'a job is restored from checkpoint {border}', True, self.at(s._replace(log=heir), 1, Publisher())

    @staticmethod
    def at(s: State, i: int, p: Publisher) -> State:
        return s._replace(publishers=put(s.publishers, i, p))

    def read(self, s: State) -> tuple[State, tuple]:
        t = s.target
        if self.mutation != 'marker_reveals_nothing':
            t = t._replace(rows=t.rows + t.staged, staged=t.staged if self.mutation == 'reveal_copies' else ())
        return s._replace(target=t), (t.marker, t.closed)

    def publisher(self, s: State, i: int) -> Iterator[tuple[str, State]]:
        p, zombie = s.publishers[i], i == 0 and s.log.border > 0
        if p.step == 'read':
            s, found = self.read(s)
            yield 'reads the marker', self.at(s, i, Publisher('confirm', found))
        elif p.step == 'confirm':
            log = Log(s.log.newest, ((1, s.log.newest),), max(p.found[0], 0), True) if zombie else s.log
            yield 'asks the leader', self.at(s, i, Publisher('act' if self.mutation == 'read_once' else 'reread', p.found, log))
        elif p.step == 'reread':
            s, found = self.read(s)
            yield 'reads the marker again', self.at(s, i, p._replace(step='act') if found == p.found else Publisher())
        else:
            for text, after in self.act(self.at(s, i, Publisher()), p):
                yield text, after._replace(log=s.log, stopped=False) if zombie else after

    def act(self, s: State, p: Publisher) -> Iterator[tuple[str, State]]:
        (n, closed), log = p.found, p.log
        inside = self.mutation != 'pack_hides_units'
        if closed or 0 < log.border <= n and self.mutation == 'never_closed':
            yield 'records CLOSED', s._replace(log=s.log._replace(finished=True))
        elif 0 < log.border <= n:
            yield 'closes the sink', self.commit(s, p, n, (), closed=True)
        elif n == NO_MARKER and not log.opened or n < log.published and self.mutation == 'marker_rewritten':
            yield 'writes a marker', self.commit(s, p, log.published, ())
        elif n != log.published and not any(last == n or inside and max(first, log.published) <= n < last for first, last in log.entries):
            yield 'stops for a person', s._replace(stopped=True)
        elif n > log.published or not log.opened:
            entries = tuple(e for e in s.log.entries if e[1] > n)
            yield f'records {n}', s._replace(log=s.log._replace(opened=True, published=max(n, s.log.published), entries=entries))
        else:
            for last in range(n + 1, (log.border or log.newest) + 1):
                yield f'commits up to {last}', self.commit(s, p, last, rows_of(n + 1, last))
            yield 'rests', s

    def commit(self, s: State, p: Publisher, n: int, rows: tuple, closed: bool = False) -> State:
        t = s.target
        if (t.marker, t.closed) != p.found and self.mutation != 'no_compare':
            early = {'reveal_first': rows, 'letter_outside': (BAD_ROW,) * (BAD_ROW in rows)}.get(self.mutation or '', ())
            return s._replace(target=t._replace(rows=t.rows + early))
        if rows and s.log.finished:
            raise Violation('output of the old job follows output of the restored job')
        if self.mutation == 'part_alone':
            rows = rows[:1]
        return s._replace(target=Target(n, closed, t.rows, rows) if 'files' in self.has else Target(n, closed, t.rows + rows))

    def done(self, s: State) -> bool:
        if 'away' in self.has:
            return s.log.newest == self.units
        whole = len(s.target.rows) >= SUBTASKS * (s.log.border or self.units)
        return s.stopped or whole and (s.log.finished if s.log.border else s.log.published == self.units)

    def judged(self, s: State, name: str) -> bool:
        return True
