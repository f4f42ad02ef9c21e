# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rule T9: a function reports each silence of one key. Every record moves its timer, and the watermark may lag by any amount."""
from typing import Iterator, NamedTuple, Optional

from search import Violation

RECORDS, SILENCE, END = (0, 2, 5, 6, 9, 12), 2, 99
TIMEOUTS = (4, 8, 11, 14)  # what a batch query gives


class Job(NamedTuple):
    """What a checkpoint has."""
    read: int
    watermark: int
    timer: Optional[int]
    waiting: tuple[int, ...]
    fired: tuple[int, ...]


class State(NamedTuple):
    job: Job
    saved: Job
    restarts: int


class Timeouts:
    checks = ('reports_all',)
    stuck = {'reports_all': 'a timeout is never reported'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> State:
        job = Job(0, -1, None, (), ())
        return State(job, job, 1)

    def succ(self, s: State) -> Iterator[tuple[str, bool, State]]:
        for text, job in self.steps(s.job):
            if job.fired != TIMEOUTS[:len(job.fired)]:
                raise Violation('a timeout is missing or wrong')
            yield text, True, s._replace(job=job)
        if s.restarts:
            yield 'checkpoint', True, s._replace(saved=s.job)
            yield 'restart', False, State(s.saved, s.saved, s.restarts - 1)

    def steps(self, job: Job) -> Iterator[tuple[str, Job]]:
        """What is due comes before the next record and the next watermark."""
        released_all = self.mutation == 'released_all_at_once' and job.fired
        if job.waiting and (released_all or not self.is_behind_timer(job, job.waiting[0])):
            yield 'a record is released', job._replace(timer=job.waiting[0] + SILENCE, waiting=job.waiting[1:])
            return
        if job.timer is not None and job.timer <= job.watermark:
            yield 'the timer fires', job._replace(timer=None, fired=job.fired + (job.timer,))
            return
        if job.read < len(RECORDS):
            yield 'a record arrives', self.take(job._replace(read=job.read + 1), RECORDS[job.read])
        highest = END if job.read == len(RECORDS) else RECORDS[job.read - 1] - 1 if job.read else -1
        if highest > job.watermark:
            yield 'time moves', job._replace(watermark=highest)

    def is_behind_timer(self, job: Job, time: int) -> bool:
        if job.timer is None:
            return False
        return job.timer <= time if self.mutation == 'waits_for_same_time' else job.timer < time

    def take(self, job: Job, time: int) -> Job:
        if self.is_behind_timer(job, time) and self.mutation != 'record_overtakes':
            return job._replace(waiting=job.waiting + (time,))
        return job._replace(timer=time + SILENCE)

    def reports_all(self, s: State) -> bool:
        return s.job.fired == TIMEOUTS

    def judged(self, s: State, name: str) -> bool:
        return True
