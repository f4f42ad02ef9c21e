# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rules T2 to T6: splits, a window that counts, and a second window that adds up the results of the first.

Each time is a window of its own. A time t as watermark or data time means that all windows before t are complete.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation, put

NOW = 3  # the clock: records of a later time are ahead of it
NONE = -1


class Job(NamedTuple):
    """What a checkpoint has."""
    read: tuple        # records read of each split
    watermark: int
    data: int
    content: tuple     # the count of each window
    pending: frozenset  # windows with a pending revision
    last: tuple        # the newest result of each window
    added: tuple       # what the second window has taken of each
    late: tuple        # records of each window that were counted as late
    forced: bool       # data time was moved by T4, which is reported


class State(NamedTuple):
    job: Job
    saved: Job
    idle: tuple        # of each split: it is at the end of what its producer has sent
    restarts: int


Step = tuple[str, bool, State]


class Windows:
    checks = ('closes',)
    stuck = {'closes': 'the newest window of a source never closes'}

    def __init__(self, mutation: Optional[str], splits: tuple, sources: tuple = (), quiet: bool = True, restarts: int = 1,
                 limit: int = NOW, late_output: bool = False, empty: bool = False) -> None:
        self.mutation, self.splits, self.quiet, self.restarts = mutation, splits, quiet, restarts
        self.sources, self.limit, self.late_output = sources or (0,) * len(splits), limit, late_output
        self.empty = empty  # a split may be idle before its first record

    def initial(self) -> State:
        zeros = (0,) * NOW
        job = Job((0,) * len(self.splits), NONE, NONE, zeros, frozenset(), zeros, zeros, zeros, False)
        return State(job, job, (False,) * len(self.splits), self.restarts)

    def shown(self, job: Job, split: int) -> int:
        """The newest time of a split. One that is ahead of the clock counts as the moment when it was read: that of its neighbours."""
        times = self.splits[split][:job.read[split]]
        return max((t for t in times if t < NOW or self.mutation == 'future_counts'), default=NONE)

    def succ(self, s: State) -> Iterator[Step]:
        job = s.job
        for i, split in enumerate(self.splits):
            if job.read[i] < len(split):
                yield 'split %d delivers a record of time %d' % (i, split[job.read[i]]), True, s._replace(job=self.take(job, i), idle=put(s.idle, i, False))
            if not s.idle[i] and (job.read[i] or self.empty):
                yield 'split %d is idle' % i, True, s._replace(idle=put(s.idle, i, True))
        busy = [self.shown(job, i) for i, idle in enumerate(s.idle) if not idle]
        if busy:
            yield 'records move time', True, self.advance(s, min(busy))
        else:
            yield from self.silence(s)
        if job.pending:
            yield 'the batch ends', True, s._replace(job=self.revise(job))
        if sum(1 for t in range(max(job.watermark, 0)) if job.content[t]) > self.limit:
            data = job.data if self.mutation == 'dropped_unnoticed' else job.watermark
            yield 'the state is near its limit', True, s._replace(job=self.drop(self.revise(job), job.watermark)._replace(data=data, forced=True))
        if s.restarts:
            yield 'checkpoint', True, s._replace(saved=job._replace(data=NONE) if self.mutation == 'data_not_restored' else job)
            yield 'restart', False, State(s.saved, s.saved, (False,) * len(s.idle), s.restarts - 1)

    def silence(self, s: State) -> Iterator[Step]:
        if self.quiet and s.job.watermark < NOW:
            yield 'the clock moves the watermark', True, self.advance(s, s.job.watermark + 1)
        if self.mutation != 'never_settles':
            newest = self.newest_of_sources(s.job)
            to = max(newest) if self.mutation == 'jumps_to_other_source' else min(newest)
            if to > max(min(newest), s.job.watermark):
                raise Violation('a minute of silence takes time past a source that is being backfilled')
            yield 'all splits have been idle for a minute', True, self.advance(s, to)

    def newest_of_sources(self, job: Job) -> list[int]:
        return [max(self.shown(job, i) for i, of in enumerate(self.sources) if of == source) for source in set(self.sources)]

    def horizon(self, job: Job) -> int:
        return job.watermark if self.late_output and self.mutation == 'late_output_by_watermark' else job.data

    def take(self, job: Job, split: int) -> Job:
        t = self.splits[split][job.read[split]]
        job = job._replace(read=put(job.read, split, job.read[split] + 1))
        if t >= NOW:
            return job
        if t < self.horizon(job):
            if not job.forced:
                raise Violation('a record that came in order is dropped')
            return job._replace(late=put(job.late, t, job.late[t] + 1))
        job = job._replace(content=put(job.content, t, job.content[t] + 1))
        return job._replace(pending=job.pending | {t}) if t < job.watermark else job

    def advance(self, s: State, to: int) -> State:
        job = s.job if self.mutation == 'revision_forgotten' else self.revise(s.job)
        watermark = min(max(job.watermark, to), NOW)
        for t in range(max(job.watermark, 0), watermark):
            job = self.emit(job, t, revision=False)
        holding = [self.shown(job, i) for i, idle in enumerate(s.idle) if not (idle and self.releases(job, i))]
        data = watermark if self.mutation == 'clock_moves_data' else max(job.data, min([*holding, watermark]) if holding else NONE)
        job = job._replace(watermark=watermark, data=data)
        job = self.drop(job, watermark if self.mutation == 'dropped_by_watermark' else self.horizon(job))
        for t in range(max(self.horizon(job), 0)):
            if job.last[t] + job.late[t] != self.records(job, t):
                raise Violation('a window is given up, and a record is neither in its last result nor counted as late')
        return s._replace(job=job)

    def releases(self, job: Job, split: int) -> bool:
        return self.mutation == 'idle_not_holding' or self.mutation == 'unheard_not_holding' and not job.read[split]

    def records(self, job: Job, t: int) -> int:
        return sum(split[:n].count(t) for split, n in zip(self.splits, job.read))

    def drop(self, job: Job, before: int) -> Job:
        content = tuple(0 if t < before else n for t, n in enumerate(job.content))
        return job._replace(content=content, pending=frozenset(t for t in job.pending if t >= before))

    def revise(self, job: Job) -> Job:
        for t in sorted(job.pending):
            job = self.emit(job, t, revision=True)
        return job._replace(pending=frozenset())

    def emit(self, job: Job, t: int, revision: bool) -> Job:
        count = job.content[t]
        if not count:
            return job
        if count + job.late[t] != self.records(job, t):
            raise Violation('a result has only a part of its window')
        added = job.added[t] + (count if not revision or self.mutation == 'revision_added' else 0)
        if added > count:
            raise Violation('the second window counts a record twice')
        return job._replace(last=put(job.last, t, count), added=put(job.added, t, added))

    def closes(self, s: State) -> bool:
        whole = s.job._replace(read=tuple(len(split) for split in self.splits))
        return s.job.watermark >= min(self.newest_of_sources(whole))

    def judged(self, s: State, name: str) -> bool:
        return True
