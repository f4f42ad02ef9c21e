#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of a rollback that drops the output which a sink has refused (rule R9).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

ANNOUNCEMENTS, TOKENS = 3, 2

CONFIGS = {
    'one': (1, 'a table that lacks a column, and may get it at any step'),
    'two': (2, 'the same, and a second sink that takes the rows'),
}

MUTATIONS = {
    'unannounced': ('one', 'R9: a publisher commits without telling the log'),
    'drops_while_open': ('one', 'R9: output is dropped while a commit is open'),
    'any_refusal': ('one', 'R9: a late refusal closes a newer commit'),
    'forgets_open': ('one', 'R9: an announcement replaces a commit whose outcome is unknown'),
    'keeps_token': ('one', 'R9: a publisher can still announce a commit of dropped output'),
    'only_refusing_sink': ('two', 'R9: only the commits of the sink that refuses count'),
}


class Sink(NamedTuple):
    """One sink of the new version, which has one unit of records."""
    fits: bool
    token: int = 1
    open: int = 0                               # the announcement of a commit that may still succeed
    problem: bool = False
    under_way: frozenset[int] = frozenset()     # commits that the target may execute at any time, also those of replaced publishers
    refusals: frozenset[int] = frozenset()      # reports that the log may apply at any time, and more than once
    written: bool = False


class State(NamedTuple):
    sinks: tuple[Sink, ...]
    announcements: int = 0
    undoable: bool = True
    dropped: bool = False


Step = tuple[str, bool, State]


class Undo:
    """A publisher may give up on a commit at any step, and may not have seen the rollback yet."""
    checks = ('current',)
    stuck = {'current': 'stuck: the refused output blocks the sink, although the generation is undoable'}

    def __init__(self, sinks: int, mutation: Optional[str]) -> None:
        self.count, self.mutation = sinks, mutation

    def initial(self) -> State:
        return State(tuple(Sink(fits=i > 0) for i in range(self.count)))

    def succ(self, s: State) -> Iterator[Step]:
        if s.dropped and any(k.written for k in s.sinks):
            raise Violation('output is published, and its input is processed again')
        for i in range(self.count):
            yield from self.publisher(s, i)
            yield from self.target(s, i)
        watched = s.sinks[:1] if self.mutation == 'only_refusing_sink' else s.sinks
        idle = self.mutation == 'drops_while_open' or not any(k.open for k in watched)
        if s.undoable and not s.dropped and s.sinks[0].problem and idle:
            sinks = s.sinks if self.mutation == 'keeps_token' else tuple(k._replace(token=0) for k in s.sinks)
            yield 'the rollback drops the output', True, s._replace(sinks=sinks, dropped=True)

    def publisher(self, s: State, i: int) -> Iterator[Step]:
        k = s.sinks[i]
        if not k.token:
            return
        if s.announcements < ANNOUNCEMENTS:
            n = s.announcements + 1
            after = k._replace(open=0 if self.mutation == 'unannounced' else n, under_way=k.under_way | {n})
            undoable = s.undoable and (not k.open or self.mutation == 'forgets_open')
            yield f'sink {i} announces commit {n}', True, s._replace(sinks=put(s.sinks, i, after), announcements=n, undoable=undoable)
        for n in sorted(k.refusals):
            closes = n == k.open or self.mutation == 'any_refusal'
            after = k._replace(open=0 if closes else k.open, problem=True)
            yield f'sink {i} reports the refusal of commit {n}', True, s._replace(sinks=put(s.sinks, i, after))
        if k.written and s.undoable:
            yield f'sink {i} reports PUBLISHED', True, s._replace(undoable=False)
        if k.token < TOKENS:
            after = k._replace(token=k.token + 1, refusals=frozenset())
            yield f'sink {i} gets another publisher', False, s._replace(sinks=put(s.sinks, i, after), undoable=s.undoable and not k.open)

    def target(self, s: State, i: int) -> Iterator[Step]:
        k = s.sinks[i]
        if not k.fits:
            yield 'the column is added', False, s._replace(sinks=put(s.sinks, i, k._replace(fits=True)))
        for n in sorted(k.under_way):
            after = k._replace(under_way=k.under_way - {n})
            after = after._replace(written=True) if k.fits else after._replace(refusals=k.refusals | {n})
            yield f'commit {n} is {"written" if k.fits else "refused"}', True, s._replace(sinks=put(s.sinks, i, after))

    def current(self, s: State) -> bool:
        return s.dropped or not s.undoable

    def judged(self, s: State, check: str) -> bool:
        return s.announcements < ANNOUNCEMENTS  # a publisher would try again


def make(config: str, mutation: Optional[str]) -> Undo:
    return Undo(CONFIGS[config][0], mutation)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[1] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
