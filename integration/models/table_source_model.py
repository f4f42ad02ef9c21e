#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of the source that reads a table in chunks while it follows the table's replication slot.

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options, and
stateserver/connector/postgres/pgsource/DESIGN.md has the rules P1, P2, ...
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

KEYS, ABSENT = 2, -1

CONFIGS = {
    'reading': (3, (), 'chunks beside commits that become visible late, with restarts'),
    'crash': (2, ('crash',), 'commits that are visible before they are durable, and a crash'),
    'slot': (2, ('zombie', 'back'), 'a zombie, and a job that goes back to older state'),
}

MUTATIONS = {
    'confirms_position': ('slot', 'P2, P6: a reader confirms its own position instead of a checkpoint'),
    'any_snapshot': ('reading', 'P3: a chunk counts although it does not see a transaction that was passed'),
    'no_horizon': ('reading', 'P3: a restarted reader forgets that passed transactions may not be visible'),
    'emits_unread': ('reading', 'P3: changes of rows that no chunk has reached are emitted'),
    'emits_seen': ('reading', 'P3: changes that a chunk already has are emitted'),
    'closes_early': ('reading', "P3: the next chunk is read before the slot has passed the last one's snapshot"),
    'not_durable': ('crash', 'P3: a chunk is emitted before its rows are durable'),
    'slot_unchecked': ('slot', 'P4: a slot that is ahead of the position is used'),
}


class Database(NamedTuple):
    log: tuple = ()                 # (key, former version, version) of each commit. A version is ABSENT after a delete
    hidden: frozenset = frozenset() # indexes of the commits that are not visible yet
    flushed: int = 0
    confirmed: int = 0
    versions: int = 0


class Job(NamedTuple):
    """What a checkpoint has: the source's state, and the copy downstream."""
    position: int = 0
    read: int = 0                   # the number of keys that chunks have covered
    seen: frozenset = frozenset()   # the commits that the last chunk has seen
    end: int = 0                    # the length of the log after that chunk's snapshot
    copy: tuple = (ABSENT,) * KEYS


class State(NamedTuple):
    db: Database = Database()
    job: Job = Job()
    passed: frozenset = frozenset() # the commits that the next chunk must see
    checkpoint: Job = Job()
    zombie: int = 0                 # the position of an earlier reader
    went_back: bool = False
    suspended: bool = False


Step = tuple[str, bool, State]


def table(db: Database, hidden: frozenset = frozenset()) -> tuple:
    rows = (0,) * KEYS
    for i, (key, _, version) in enumerate(db.log):
        if i not in hidden:
            rows = put(rows, key, version)
    return rows


class Source:
    checks = ('settled',)
    stuck = {'settled': 'the copy can no longer become equal to the table'}

    def __init__(self, mutation: Optional[str], writes: int, has: tuple) -> None:
        self.mutation, self.writes, self.has = mutation, writes, has

    def initial(self) -> State:
        return State()

    def judged(self, s: State, name: str) -> bool:
        return True

    def settled(self, s: State) -> bool:
        return s.suspended or s.job.read == KEYS and s.job.position == len(s.db.log) and s.job.copy == table(s.db)

    def succ(self, s: State) -> Iterator[Step]:
        if s.suspended:
            return
        if s.job.read == KEYS and s.job.position == len(s.db.log) and s.job.copy != table(s.db):
            raise Violation('the source has caught up, but the copy differs from the table')
        yield from self.database(s)
        yield from self.reader(s)
        yield from self.cluster(s)

    def database(self, s: State) -> Iterator[Step]:
        db = s.db
        for key in range(KEYS):
            if db.versions == self.writes or any(db.log[i][0] == key for i in db.hidden):  # the row is locked
                continue
            former = table(db)[key]
            for version in {db.versions + 1, ABSENT} - {former}:
                log = db.log + ((key, former, version),)
                flushed = db.flushed if 'crash' in self.has else len(log)
                after = db._replace(log=log, hidden=db.hidden | {len(db.log)}, flushed=flushed, versions=db.versions + 1)
                yield f'key {key} is committed as version {version}', False, s._replace(db=after)
        for i in db.hidden:
            yield f'commit {i} becomes visible', True, s._replace(db=db._replace(hidden=db.hidden - {i}))
        if db.flushed < len(db.log):
            yield 'the log is flushed', True, s._replace(db=db._replace(flushed=len(db.log)))
            yield 'the database crashes', False, s._replace(db=db._replace(log=db.log[:db.flushed], hidden=frozenset()))

    def reader(self, s: State) -> Iterator[Step]:
        db, job = s.db, s.job
        if job.position < db.flushed:
            key, former, version = db.log[job.position]
            unread = key >= job.read and self.mutation != 'emits_unread'
            in_chunk = key == job.read - 1 and job.position in job.seen and self.mutation != 'emits_seen'
            after = job._replace(position=job.position + 1)
            if not unread and not in_chunk:
                if job.copy[key] != former:
                    raise Violation('a change does not follow the version that is downstream')
                after = after._replace(copy=put(job.copy, key, version))
            passed = s.passed | {job.position} if job.read < KEYS else s.passed
            yield f'the reader passes commit {job.position}', True, s._replace(job=after, passed=passed)
        closed = job.position >= job.end or self.mutation == 'closes_early'
        counts = not s.passed & db.hidden or self.mutation == 'any_snapshot'
        if job.read < KEYS and closed and counts:
            after = job._replace(read=job.read + 1, seen=frozenset(range(len(db.log))) - db.hidden, end=len(db.log),
                                 copy=put(job.copy, job.read, table(db, db.hidden)[job.read]))
            durable = db if self.mutation == 'not_durable' else db._replace(flushed=len(db.log))
            yield f'a chunk reads key {job.read}', True, s._replace(db=durable, job=after, passed=frozenset())

    def cluster(self, s: State) -> Iterator[Step]:
        yield 'a checkpoint completes', False, s._replace(checkpoint=s.job)
        if 'zombie' in self.has:
            confirmed = max(s.job.position, s.zombie) if self.mutation == 'confirms_position' else s.checkpoint.position
            yield 'a reader confirms the slot', False, s._replace(db=s.db._replace(confirmed=max(s.db.confirmed, confirmed)))
        yield 'the job restarts', False, self.restart(s._replace(zombie=s.job.position if 'zombie' in self.has else 0))
        if 'back' in self.has and not s.went_back:
            older = Job(read=KEYS, copy=(0,) * KEYS)  # a savepoint from before the first commit
            yield 'the job goes back to older state', False, self.restart(s._replace(checkpoint=older, went_back=True))

    def restart(self, s: State) -> State:
        job = s.checkpoint
        if s.db.confirmed > job.position:
            if not s.went_back:
                raise Violation('the slot is ahead of the newest checkpoint')
            if self.mutation != 'slot_unchecked':
                return s._replace(suspended=True)
            job = job._replace(position=s.db.confirmed)  # as the server does, without an error
        return s._replace(job=job, passed=frozenset() if self.mutation == 'no_horizon' or job.read == KEYS else s.db.hidden)


def make(config: str, mutation: Optional[str]) -> Source:
    writes, has, _ = CONFIGS[config]
    return Source(mutation, writes, has)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[2] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
