#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of a checkpoint that meets a full spool (rule E17 of docs/internals/exactly-once.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation

QUEUE, WIDTH, WINDOW, LIMIT, BACKLOG, TIMERS = 3, 2, 2, 2, 2, 6  # records; outputs of a record; outputs; outputs; units; outputs

PERIODIC, SAVEPOINT, STOP, DRAIN, VERSION, RESCALE = 'periodic', 'savepoint', 'stop', 'drain', 'new version', 'rescale'
REQUESTED = (SAVEPOINT, STOP, DRAIN, VERSION, RESCALE)


class Config(NamedTuple):
    text: str
    queue: int = QUEUE      # 0: the sink is in the source's chain
    in_flight: int = QUEUE  # the records that an early cut can store
    unit: int = 0           # the outputs that a unit can hold; 0: any number


CONFIGS = {
    'files': Config('a sink after an edge, with checkpoints in a directory'),
    'memory': Config('the backend memory, whose early cuts store few records', in_flight=1),
    'log': Config('the storage jobmanager, whose units are small', in_flight=1, unit=8),
    'source': Config("a sink in the source's chain", queue=0),
}

MUTATIONS = {
    'limit_always': ('files', 'E17: a full spool withholds its answers even from a pending checkpoint'),
    'not_for_savepoints': ('files', 'E17: the limit stays for a savepoint'),
    'not_for_stops': ('files', 'E17: the limit stays for a stop'),
    'not_for_versions': ('files', 'E17: the limit stays for the cut of a new version'),
    'not_for_rescales': ('files', 'E17: the limit stays for the aligned cut of a rescale'),
    'not_for_periodic': ('memory', 'E17: the limit stays for a checkpoint that may be cut early'),
    'only_after_edges': ('source', "E17: the limit stays in a source's chain, whose timers fire before a drain's cut"),
    'lifted_after_cut': ('files', 'E17: the limit returns only when the checkpoint is decided'),
    'waits_for_the_log': ('log', 'E17: the limit is raised only as far as a unit is sure to fit'),
}

KEPT_FOR = {
    'limit_always': (PERIODIC, *REQUESTED), 'not_for_savepoints': (SAVEPOINT,), 'not_for_stops': (STOP,), 'not_for_versions': (VERSION,),
    'not_for_rescales': (RESCALE,), 'not_for_periodic': (PERIODIC,),
}


class State(NamedTuple):
    """One subtask with a sink, its sender, and the job's checkpoint."""
    queued: int = 0              # records before the barrier, if there is one
    barrier: bool = False        # the sender's barrier has arrived, so its later records are held
    timers: int = TIMERS         # outputs that the end of time causes
    unanswered: int = 0
    spool: int = 0
    pending: str = ''
    cut: Optional[int] = None    # the spool's size at the cut
    backlog: int = 0
    aborts: int = 0
    too_large: bool = False      # the attempt has failed, with the advice to set a directory


Step = tuple[str, bool, State]


class Spool:
    """The target may stay away for ever, so publishing does not count as progress. Neither does the expiry of a checkpoint."""
    checks = ('decided',)
    stuck = {'decided': 'stuck: the checkpoint waits for the sink, and the sink for the checkpoint'}

    def __init__(self, config: Config, mutation: Optional[str]) -> None:
        self.config, self.mutation = config, mutation

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[Step]:
        if s.too_large:
            return
        # Each checkpoint adds at most the output of what was ahead of its barrier.
        if s.spool > LIMIT + (1 + s.aborts) * (QUEUE * WIDTH + TIMERS + 2 * (WINDOW + WIDTH)):
            raise Violation('the spool grows without a bound')
        yield from self.subtask(s)
        yield from self.host(s)
        yield from self.coordinator(s)

    def subtask(self, s: State) -> Iterator[Step]:
        room, awaited = s.unanswered < WINDOW, s.pending and s.cut is None
        drains = s.pending == DRAIN and s.barrier and s.queued == 0 and s.timers > 0
        # A barrier never waits for room (X5), and a source answers one before its next record.
        if awaited and not s.barrier:
            yield 'the barrier arrives', True, s._replace(barrier=True)
        elif not awaited and s.queued < self.config.queue:
            yield 'a record arrives', True, s._replace(queued=s.queued + 1)
        if room and (s.queued or not self.config.queue and not awaited):
            yield 'a record is processed', True, s._replace(queued=max(s.queued - 1, 0), unanswered=s.unanswered + WIDTH, spool=s.spool + WIDTH)
        if room and drains:
            yield 'a timer fires', True, s._replace(timers=s.timers - 1, unanswered=s.unanswered + 1, spool=s.spool + 1)
        may_fly = self.config.in_flight if s.pending == PERIODIC else 0
        if awaited and s.barrier and s.queued <= may_fly and not drains:
            yield 'the cut', True, s._replace(cut=s.spool, barrier=False)

    def host(self, s: State) -> Iterator[Step]:
        if s.unanswered and (s.spool <= LIMIT or self.lifted(s)):
            yield 'SinkAck', True, s._replace(unanswered=0)

    def lifted(self, s: State) -> bool:
        if not s.pending or s.pending in KEPT_FOR.get(self.mutation or '', ()):
            return False
        if self.mutation == 'only_after_edges' and not self.config.queue:
            return False
        if self.mutation == 'waits_for_the_log' and s.spool > self.config.unit // 2:
            return False
        return s.cut is None or self.mutation == 'lifted_after_cut'

    def coordinator(self, s: State) -> Iterator[Step]:
        if s.backlog:
            yield 'a unit is published', False, s._replace(backlog=s.backlog - 1)
        if not s.pending:
            for kind in REQUESTED if s.backlog == BACKLOG else (PERIODIC, *REQUESTED):
                yield f'Begin: {kind}', True, s._replace(pending=kind)
            return
        decided = s._replace(pending='', cut=None, barrier=False, timers=TIMERS)
        if not s.aborts:
            yield 'ABORTED', False, decided._replace(aborts=1)
        if s.cut is not None and 0 < self.config.unit < s.cut:
            yield 'the unit does not fit into the log', True, decided._replace(too_large=True)
        elif s.cut is not None:
            yield 'COMPLETED', True, decided._replace(spool=s.spool - s.cut, backlog=min(s.backlog + 1, BACKLOG), aborts=0)

    def decided(self, s: State) -> bool:
        return not s.pending

    def judged(self, s: State, check: str) -> bool:
        return True


def make(config: str, mutation: Optional[str]) -> Spool:
    return Spool(CONFIGS[config], mutation)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c.text for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
