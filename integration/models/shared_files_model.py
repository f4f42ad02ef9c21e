#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of checkpoint files that generations share, and that hosts read and upload outside checkpoints.

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options, and
stateserver/backend/LARGE-STATE.md has the rules F1, F2, ...
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation


class File(NamedTuple):
    token: int
    checkpoint: int  # 0 for an early upload
    table: int


class Checkpoint(NamedTuple):
    job: int
    id: int
    files: frozenset[File]


class State(NamedTuple):
    """One subtask whose tree has one table. A compaction replaces that table."""
    job: int = 1
    token: int = 1
    next_id: int = 1
    pending: Optional[Checkpoint] = None  # uploaded, with its ack on the way
    base: Optional[Checkpoint] = None
    retained: frozenset[Checkpoint] = frozenset()
    stored: frozenset[File] = frozenset()
    doomed: frozenset[File] = frozenset()  # some node has decided to delete these, and may do so at any later time
    table: int = 1
    tables: int = 1
    reads: Optional[File] = None  # set while the table is not on the host's disk
    early: frozenset[File] = frozenset()  # early uploads that the host has not seen in a base
    acked: frozenset[File] = frozenset()  # the files of the host's last ack


Step = tuple[str, bool, State]


class SharedFiles:
    checks = ('tidy',)
    stuck = {'tidy': 'stuck: an unused file is never deleted'}

    def __init__(self, mutation: Optional[str], tokens: int, early: bool) -> None:
        self.mut, self.tokens, self.uploads_early = mutation, tokens, early

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[Step]:
        if any(c.files & s.doomed for c in s.retained):
            raise Violation('a file of a retained checkpoint is deleted')
        if s.reads in s.doomed:
            raise Violation('a file that the current attempt reads is deleted')
        if len({c.id for c in s.retained}) < len(s.retained):
            raise Violation('two retained checkpoints have the same directory')
        yield from self.host(s)
        yield from self.log(s)
        orphans = {f for f in s.stored - self.needed(s) if self.decided(s, f)}
        yield 'orphans are collected', True, s._replace(doomed=s.doomed | orphans)

    def needed(self, s: State) -> set[File]:
        return {f for c in s.retained if c.job == s.job or self.mut != 'judged_by_job' for f in c.files}

    def decided(self, s: State, f: File) -> bool:
        if f.checkpoint == 0:
            return f.token < s.token or self.mut == 'early_is_orphan'
        return f.checkpoint < s.next_id and (s.pending is None or f.checkpoint != s.pending.id)

    def host(self, s: State) -> Iterator[Step]:
        base = s.base.files if s.base else frozenset()
        if s.tables < 3:
            yield 'a compaction', True, s._replace(table=s.tables + 1, tables=s.tables + 1, reads=None)
        for f in s.acked if self.mut == 'evicts_uploaded' else base | s.early:
            if f.table == s.table:
                yield 'the table is evicted', True, s._replace(reads=f)
        if self.uploads_early and all(f.table != s.table for f in s.stored):
            f = File(s.token, 0, s.table)
            yield 'an early upload', True, s._replace(stored=s.stored | {f}, early=s.early | {f})
        gone = {f for f in s.early if f.table != s.table and (f not in s.acked or self.mut == 'deletes_acked')}
        yield 'the host deletes early uploads', True, s._replace(early=s.early - gone, doomed=s.doomed | gone)
        if s.pending is None and s.next_id <= 3:
            reusable = base | s.early | (s.acked if self.mut == 'reuses_aborted' else frozenset())
            files = frozenset({f for f in reusable if f.table == s.table} or {File(s.token, s.next_id, s.table)})
            yield 'cut %d' % s.next_id, True, s._replace(
                pending=Checkpoint(s.job, s.next_id, files), next_id=s.next_id + 1, stored=s.stored | files, early=s.early - base, acked=files)

    def log(self, s: State) -> Iterator[Step]:
        if s.pending:
            yield 'abort', True, s._replace(pending=None)
            others = frozenset(c for c in s.retained if c.job != s.job)
            yield 'COMPLETED', True, s._replace(pending=None, base=s.pending, retained=others | {s.pending})
        for c in sorted(s.retained):
            if c.job != s.job and (c != s.base or self.mut == 'origin_dropped'):
                after = s._replace(retained=s.retained - {c})
                spared = set() if self.mut == 'old_job_deletes' else self.needed(after)
                yield 'job %d drops its state' % c.job, True, after._replace(doomed=s.doomed | c.files - spared)
            if s.token < self.tokens:
                next_id = c.id + 1 if self.mut == 'ids_restart' else s.next_id
                yield 'a new generation starts from %d' % c.id, False, self.assign(s, c)._replace(job=s.job + 1, next_id=next_id)
        if s.base and s.token < self.tokens:
            yield 'the host dies', False, self.assign(s, s.base)

    def assign(self, s: State, c: Checkpoint) -> State:
        f = min(c.files)
        return s._replace(token=s.token + 1, pending=None, base=c, table=f.table, reads=f, early=frozenset(), acked=frozenset())

    def tidy(self, s: State) -> bool:
        return all(f.checkpoint == 0 and f.token == s.token for f in s.stored - s.doomed - self.needed(s))

    def judged(self, s: State, check: str) -> bool:
        return True


CONFIGS = {
    'generations': (3, False, 'three attempts or generations, with rollbacks'),
    'early': (2, True, 'tables are uploaded between checkpoints'),
}

MUTATIONS = {
    'evicts_uploaded': ('generations', 'F4: a table may leave the disk as soon as it is uploaded'),
    'judged_by_job': ('generations', 'F6: only the checkpoints of the running job protect a file'),
    'old_job_deletes': ('generations', 'F6: an ended job deletes all files of its checkpoints'),
    'ids_restart': ('generations', 'F6: checkpoint ids continue after the restore point'),
    'origin_dropped': ('generations', 'F7: the restore point is released before the first checkpoint'),
    'reuses_aborted': ('generations', 'F7: an ack shares the files of an aborted checkpoint'),
    'early_is_orphan': ('early', 'F10: an early upload of the current token is an orphan'),
    'deletes_acked': ('early', 'F10: the host deletes an early upload that its last ack names'),
}


def make(config: str, mutation: Optional[str]) -> SharedFiles:
    tokens, early, _ = CONFIGS[config]
    return SharedFiles(mutation, tokens, early)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[2] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
