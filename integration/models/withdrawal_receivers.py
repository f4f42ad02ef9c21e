# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rules U1 to U4: one origin emits versions of a result, and withdraws them, on several paths to a window or an upsert sink.

A checkpoint is a copy of the whole job with the records in flight, which is what the model of the exchange shows an early cut to be.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation, put

VALUE, WITHDRAWAL, DATA_TIME = 'value', 'withdrawal', 'data time'


class Job(NamedTuple):
    """What a checkpoint has. An entry is a key and a version."""
    emitted: int = 0                  # versions
    queues: tuple = ()                # by path and subtask
    kept: frozenset = frozenset()     # entries that are kept apart
    removed: frozenset = frozenset()  # of a window: pending removals. Of a sink: kept entries that are withdrawn
    result: frozenset = frozenset()   # of a window: entries that are folded in. Of a sink: its rows


class State(NamedTuple):
    job: Job
    saved: Job
    restarted: bool = False
    final: bool = False               # the origin has passed on the data time of its result
    passed: frozenset = frozenset()   # the queues on which that has arrived
    index: frozenset = frozenset()    # the keys that the receivers know to have entries


Step = tuple[str, bool, State]


class Receiver:
    checks = ('right',)
    stuck = {'right': 'the receiver does not end with exactly the last version'}

    def __init__(self, mutation: Optional[str], script: tuple, subtasks: tuple = (1,), paths: int = 2) -> None:
        self.mutation, self.script, self.subtasks, self.paths = mutation, script, subtasks, paths

    def initial(self) -> State:
        job = Job(queues=((),) * (self.paths * self.subtasks[0]))
        return State(job, job)

    def width(self, job: Job) -> int:
        return len(job.queues) // self.paths

    def succ(self, s: State) -> Iterator[Step]:
        if s.job.emitted < len(self.script):
            for path in range(self.paths):
                yield 'version %d takes path %d' % (s.job.emitted + 1, path), True, s._replace(job=self.emit(s.job, path))
        elif not s.final:
            queues = tuple(queue + ((DATA_TIME, 0, 0),) for queue in s.job.queues)
            yield 'the result is final', True, s._replace(job=s.job._replace(queues=queues), final=True)
        for i, queue in enumerate(s.job.queues):
            if queue:
                rest = s._replace(job=s.job._replace(queues=put(s.job.queues, i, queue[1:])))
                yield 'queue %d delivers %s %d' % (i, queue[0][0], queue[0][2]), True, self.deliver(rest, i, *queue[0])
        yield from self.steps(s)
        if not s.restarted:
            yield 'restart', False, self.restart(s.saved)

    def emit(self, job: Job, path: int) -> Job:
        """The new version goes first, on one path. The withdrawal of the old one follows on all."""
        version = job.emitted + 1
        key = self.script[job.emitted]
        queues = list(job.queues)
        if key is not None:
            queues[path * self.width(job) + key % self.width(job)] += ((VALUE, key, version),)
        for i in range(len(queues)) if version > 1 else ():
            if self.mutation != 'one_path' or i // self.width(job) == path:
                queues[i] += ((WITHDRAWAL, 0, version - 1),)
        return job._replace(emitted=version, queues=tuple(queues))

    def cut(self, job: Job) -> Job:
        """Watermarks in flight are not stored."""
        return job._replace(queues=tuple(tuple(m for m in queue if m[0] != DATA_TIME) for queue in job.queues))

    def restart(self, saved: Job) -> State:
        old, new = self.width(saved), self.subtasks[-1]
        queues = [()] * (self.paths * new)
        for i, queue in enumerate(saved.queues):
            for message in queue:
                if message[0] == VALUE:
                    targets = [message[1] % new]
                elif old == new or self.mutation == 'in_flight_by_index':
                    targets = [i % old % new]
                else:
                    targets = range(new)
                for target in targets:
                    queues[i // old * new + target] += (message,)
        job = saved._replace(queues=tuple(queues))
        index = frozenset(key for key, _ in job.kept if self.mutation != 'index_lost')
        return State(job, job, restarted=True, index=index)

    def right(self, s: State) -> bool:
        last = self.script[-1]
        wanted = frozenset() if last is None else frozenset({(last, len(self.script))})
        return s.final and not any(s.job.queues) and not s.job.kept and s.job.result == wanted

    def judged(self, s: State, check: str) -> bool:
        return True

    def deliver(self, s: State, queue: int, kind: str, key: int, version: int) -> State:
        raise NotImplementedError

    def steps(self, s: State) -> Iterator[Step]:
        raise NotImplementedError


class Window(Receiver):
    """Keeps provisional inputs apart. A withdrawal sets a timer for each key of its origin, which fires before time moves."""

    def deliver(self, s: State, queue: int, kind: str, key: int, version: int) -> State:
        job, subtask = s.job, queue % self.width(s.job)
        if kind == VALUE:
            if any(k == key and v > version for k, v in job.kept):
                return s
            kept = {(k, v) for k, v in job.kept if k != key} | {(key, version)}
            return s._replace(job=job._replace(kept=frozenset(kept)), index=s.index | {key})
        if kind == WITHDRAWAL:
            keys = {k for k in s.index if k % self.width(job) == subtask}
            return s._replace(job=job._replace(removed=job.removed | {(k, version) for k in keys}))
        passed = s.passed | {queue}
        paths = {i for i in range(len(job.queues)) if i % self.width(job) == subtask}
        if paths <= passed or self.mutation == 'folded_by_one_path':
            job = self.fold(job if self.mutation == 'folded_before_removal' else self.remove(job), subtask)
        return s._replace(job=job, passed=passed)

    def remove(self, job: Job) -> Job:
        def withdrawn(key: int, version: int) -> bool:
            return any(k == key and (version <= v or self.mutation == 'any_version') for k, v in job.removed)

        return job._replace(kept=frozenset(entry for entry in job.kept if not withdrawn(*entry)), removed=frozenset())

    def fold(self, job: Job, subtask: int) -> Job:
        own = frozenset(entry for entry in job.kept if entry[0] % self.width(job) == subtask)
        if any(version != len(self.script) for _, version in own):
            raise Violation('a version that was withdrawn is folded in')
        return job._replace(kept=job.kept - own, result=job.result | own)

    def steps(self, s: State) -> Iterator[Step]:
        if s.job.removed:
            yield 'the batch ends', True, s._replace(job=self.remove(s.job))
        if not s.restarted:
            yield 'checkpoint', True, s._replace(saved=self.cut(s.job))


class Sink(Receiver):
    """Notes each provisional row. The newest one that is not withdrawn is the row of its key."""

    def deliver(self, s: State, queue: int, kind: str, key: int, version: int) -> State:
        job = s.job
        if kind == WITHDRAWAL:
            return s._replace(job=job._replace(removed=job.removed | {entry for entry in job.kept if entry[1] <= version}))
        if kind == DATA_TIME:
            return s._replace(passed=s.passed | {queue})
        job = job._replace(kept=job.kept | {(key, version)})
        if self.mutation == 'last_arrival_wins':
            job = job._replace(kept=frozenset({entry for entry in job.kept if entry[0] != key} | {(key, version)}))
            job = job._replace(removed=job.removed & job.kept)
        return s._replace(job=self.write(job, key))

    def write(self, job: Job, key: int) -> Job:
        live = [entry for entry in job.kept - job.removed if entry[0] == key]
        rows = {entry for entry in job.result if entry[0] != key}
        return job._replace(result=frozenset(rows | {max(live)} if live else rows))

    def steps(self, s: State) -> Iterator[Step]:
        job = s.job
        if not any(self.cut(job).queues) or self.mutation == 'deleted_at_early_cut':
            for key, _ in job.removed:
                job = self.write(job, key)
            job = job._replace(kept=job.kept - job.removed, removed=frozenset())
        if len(s.passed) == len(job.queues):
            job = job._replace(kept=job.removed)
        current = self.script[job.emitted - 1] if job.emitted else None
        if current in dict(s.saved.result) and current not in dict(job.result):
            raise Violation('a reader sees a replaced row missing')
        yield 'a checkpoint is committed', True, s._replace(job=job, saved=self.cut(job))
