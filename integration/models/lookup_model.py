#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""An explicit-state model of a lookup that waits for its table (rule Q91 of internal/sql/DESIGN.md, and T12 of README.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

EVENTS = 2

CONFIGS = {
    'database': 'the table has one source, and two transactions commit',
    'topic': 'the table has two sources, and one record is written',
}

MUTATIONS = {
    'no_wait': ('database', 'an event is joined at its own checkpoint'),
    'fixed_delay': ('database', 'an event is joined at the next checkpoint'),
    'asks_at_cut': ('database', 'a source asks for its end at its own cut, before the checkpoint has completed'),
    'old_end': ('database', 'a source uses an end that it learned before the checkpoint completed'),
    'reports_early': ('database', 'a source reports a checkpoint as soon as it knows the end'),
    'any_source': ('topic', 'the lookup follows the fastest source'),
    'forgets_events': ('database', 'waiting events are not state'),
    'trusts_restored': ('database', 'restored events do not wait'),
    'overlooks_restored': ('database', 'restored events belong to no checkpoint'),
}

# A checkpoint is named by its age, which keeps the model finite: 0 is the next or the running one, and 1 the last completed one. An event
# older than OLDEST counts as that old, and older questions and reports are forgotten. Both only make events wait longer.
OLDEST = 2
NONE, UNASSIGNED = OLDEST + 1, -1


class Source(NamedTuple):
    read: int = 0
    end: int = 0  # the last end that the source has learned
    asked: int = NONE  # the checkpoint to which that end belongs
    covered: int = NONE
    cut: bool = False


class Event(NamedTuple):
    checkpoint: int
    committed: tuple[int, ...]  # the table's ends when the event was read; only the invariant knows them


class Job(NamedTuple):
    sources: tuple[Source, ...]
    read: int = 0
    waiting: tuple[Event, ...] = ()
    joined: int = 0
    completed: int = NONE  # the newest completed checkpoint of this attempt


class State(NamedTuple):
    ends: tuple[int, ...]
    job: Job
    saved: Job


Step = tuple[str, bool, State]


def older(checkpoint: int) -> int:
    return min(checkpoint + 1, NONE)


class Lookup:
    checks = ('finished',)
    stuck = {'finished': 'an event is never joined'}

    def __init__(self, config: str, mutation: Optional[str]) -> None:
        self.sources, self.commits = (1, 2) if config == 'database' else (2, 1)
        self.mutation = mutation

    def initial(self) -> State:
        job = Job((Source(),) * self.sources)
        return State((0,) * self.sources, job, job)

    def succ(self, s: State) -> Iterator[Step]:
        job = s.job
        for i, source in enumerate(job.sources):
            if sum(s.ends) < self.commits:
                yield f'a row is committed for source {i}', False, s._replace(ends=put(s.ends, i, s.ends[i] + 1))
            for text, after in self.source_steps(source, s.ends[i], job.completed):
                yield f'source {i} {text}', True, s._replace(job=job._replace(sources=put(job.sources, i, after)))
        if job.read < EVENTS:
            yield 'an event is read', True, s._replace(job=job._replace(read=job.read + 1, waiting=job.waiting + (Event(0, s.ends),)))
        if all(source.cut for source in job.sources):
            after = self.step(job)
            yield 'the lookup steps, and the checkpoint completes', True, State(s.ends, after._replace(completed=1), self.restored(after))
            yield 'the lookup steps, and the checkpoint is aborted', False, s._replace(job=after)
        yield 'the job restarts', False, s._replace(job=s.saved)

    def source_steps(self, source: Source, end: int, completed: int) -> Iterator[tuple[str, Source]]:
        if source.cut:  # the lookup gets nothing more from this source before its step
            return
        if source.read < end:
            yield 'reads a row', source._replace(read=source.read + 1)
        if completed < source.asked:
            yield 'asks for its end', source._replace(asked=completed, end=source.end if self.mutation == 'old_end' else end)
        if source.read >= source.end or self.mutation == 'reports_early':
            source = source._replace(covered=source.asked)
        if self.mutation == 'asks_at_cut':
            source = source._replace(asked=0, end=end)
        yield 'makes its cut', source._replace(cut=True)

    def step(self, job: Job) -> Job:
        reports = [source.covered for source in job.sources]
        covered = {'no_wait': 0, 'fixed_delay': 1, 'any_source': min(reports)}.get(self.mutation or '', max(reports))
        waiting = []
        for event in job.waiting:
            if event.checkpoint == UNASSIGNED:
                waiting.append(event)
            elif event.checkpoint < covered:
                waiting.append(event._replace(checkpoint=min(event.checkpoint + 1, OLDEST)))
            elif any(source.read < end for source, end in zip(job.sources, event.committed)):
                raise Violation('an event misses a row that was committed before it was read')
        sources = tuple(source._replace(asked=older(source.asked), covered=older(source.covered), cut=False) for source in job.sources)
        return Job(sources, job.read, tuple(waiting), job.joined + len(job.waiting) - len(waiting), older(job.completed))

    def restored(self, job: Job) -> Job:
        checkpoint = {'trusts_restored': NONE, 'overlooks_restored': UNASSIGNED}.get(self.mutation or '', 0)
        waiting = () if self.mutation == 'forgets_events' else tuple(event._replace(checkpoint=checkpoint) for event in job.waiting)
        return Job(tuple(Source(source.read) for source in job.sources), job.read, waiting, job.joined)

    def finished(self, s: State) -> bool:
        return s.saved.joined == EVENTS

    def judged(self, s: State, check: str) -> bool:
        return True


if __name__ == '__main__':
    sys.exit(Runner(__doc__, CONFIGS, MUTATIONS, (), {}, Lookup).main())
