#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of the owners of a view (rules K31 of stateserver/connector/DESIGN.md, and Q13 and Q36 of internal/sql/DESIGN.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

NOBODY = -1
RELEASES, FAULTS = 2, 3

CONFIGS = {'two_clusters': 'two clusters submit one view, stop and return, and the database goes back to a backup'}

MUTATIONS = {
    'takes_running': ('two_clusters', 'K31: a claim displaces an owner that runs'),
    'displaced_rebuilds': ('two_clusters', 'Q36: a displaced job rebuilds the view'),
    'never_reclaims': ('two_clusters', 'K31: only a submission claims a view'),
    'sweeps_once': ('two_clusters', "K31: only a claim drops the earlier owner's slot"),
    'no_token': ('two_clusters', 'Q13: a release is applied to any table'),
}

Token = Optional[tuple[int, int]]  # a job, and the number of its release


class Job(NamedTuple):
    exists: bool = False
    runs: bool = False
    slot: bool = False
    token: Token = None


class State(NamedTuple):
    jobs: tuple[Job, ...] = (Job(), Job())
    owner: int = NOBODY
    token: Token = None
    backup: tuple[int, Token] = (NOBODY, None)
    faults: int = 0


Step = tuple[str, bool, State]


def changed(s: State, index: int, job: Job) -> State:
    return s._replace(jobs=put(s.jobs, index, job))


def sweep(s: State) -> State:
    return s._replace(jobs=tuple(job._replace(slot=job.slot and job.runs) for job in s.jobs))


class Owners:
    checks = ('settled',)
    stuck = {'settled': 'a job runs, but the view stays stale or a slot stays unused'}

    def __init__(self, config: str, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[Step]:
        yield 'a backup is taken', False, s._replace(backup=(s.owner, s.token))
        harmed = s._replace(faults=s.faults + 1)
        if s.faults < FAULTS:
            yield 'the backup is restored', False, harmed._replace(owner=s.backup[0], token=s.backup[1])
        for index, job in enumerate(s.jobs):
            started = changed(s, index, job._replace(exists=True, runs=True, slot=True))
            if not job.exists:
                yield from self.claim(started, index, f'job {index} is submitted', False)
            elif not job.runs:
                yield f'job {index} returns', False, started
            else:
                yield from self.work(s, index)
                if s.faults < FAULTS:
                    yield f'job {index} stops', False, changed(harmed, index, job._replace(runs=False))

    def claim(self, s: State, index: int, text: str, by_itself: bool) -> Iterator[Step]:
        has_rival = s.owner not in (NOBODY, index) and s.jobs[s.owner].runs
        if has_rival and self.mutation != 'takes_running':
            return
        if has_rival:
            raise Violation('a running job has lost its view')
        yield text, by_itself, sweep(s._replace(owner=index))

    def work(self, s: State, index: int) -> Iterator[Step]:
        job = s.jobs[index]
        if s.owner != index and self.mutation != 'never_reclaims':
            yield from self.claim(s, index, f'job {index} claims the view', True)
        if s.owner == index and self.mutation != 'sweeps_once':
            yield f'job {index} drops unused slots', True, sweep(s)
        fits = job.token in (None, s.token)
        if fits or self.mutation == 'no_token':
            if not fits:
                raise Violation('changes are applied to rows that another release has written')
            token = (index, min(job.token[1] + 1, RELEASES) if job.token else 0)
            yield f'job {index} commits', True, changed(s._replace(token=token), index, job._replace(token=token))
        elif s.owner == index or self.mutation == 'displaced_rebuilds':
            if s.owner != index:
                raise Violation('two jobs can overwrite each other for ever')
            yield f'job {index} is rebuilt', True, changed(s, index, job._replace(token=None))

    def settled(self, s: State) -> bool:
        if s.owner == NOBODY or s.token is None:
            return False
        owner = s.jobs[s.owner]
        return owner.runs and owner.token == s.token and all(job.runs for job in s.jobs if job.slot)

    def judged(self, s: State, check: str) -> bool:
        return any(job.runs for job in s.jobs)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, CONFIGS, MUTATIONS, (), {}, Owners).main())
