# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rule T7: a stream is joined with a table of one key, and a window takes the joined values.

A row is its own number. Rows are newer than all values, whose times are 0, 1 and 2.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation

ROWS, VALUES, ROW_TIME, NONE = 2, 3, 9, -1


class Job(NamedTuple):
    """What a checkpoint has."""
    row: int        # rows read
    values: int     # values read
    waiting: tuple  # times of values that wait for the table
    watermark: int


class State(NamedTuple):
    job: Job
    saved: Job
    written: int    # rows in the topic
    end: int        # rows that it had at the start of the attempt
    loading: bool
    releasing: bool  # the host has ended loading, and the client has not passed that on
    restarts: int


class Table:
    checks = ('joins_all',)
    stuck = {'joins_all': 'a value waits for ever'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> State:
        job = Job(0, 0, (), NONE)
        return State(job, job, 0, 0, True, False, 2)

    def succ(self, s: State) -> Iterator[tuple[str, bool, State]]:
        job = s.job
        if s.written < ROWS:
            yield 'a row is written', True, s._replace(written=s.written + 1)
        if job.row < s.written:
            yield 'a row is read', True, s._replace(job=job._replace(row=job.row + 1))
        if job.values < VALUES and not s.releasing:
            waits = job.watermark == NONE if self.mutation == 'first_start_only' else s.loading
            if not waits:
                self.join(s, job.values)
            yield 'a value is read', True, s._replace(job=job._replace(values=job.values + 1, waiting=job.waiting + (job.values,) * waits))
        if s.loading and job.row >= s.end:
            yield 'the table is read', True, s._replace(loading=False, releasing=True)
        if s.releasing:
            for time in job.waiting:
                self.join(s, time)
            yield 'waiting values are joined', True, s._replace(job=job._replace(waiting=()), releasing=False)
        moved = job._replace(watermark=max(job.watermark, job.values - 1))
        if not (s.loading or s.releasing) or self.mutation == 'loading_holds_nothing':
            yield 'the stream moves time', True, s._replace(job=moved)
        if not s.loading and job.row and self.mutation == 'table_moves_time':
            yield 'the table moves time', True, s._replace(job=job._replace(watermark=ROW_TIME))
        if s.restarts:
            yield 'checkpoint', True, s._replace(saved=moved if s.releasing and self.mutation == 'cut_ahead_of_waiting' else job)
            yield 'restart', False, State(s.saved, s.saved, s.written, s.written, True, False, s.restarts - 1)

    def join(self, s: State, time: int) -> None:
        if s.job.row < s.end:
            raise Violation('a value is joined with a row that was stale when the attempt began')
        if time < s.job.watermark:
            raise Violation('a value that came in order is late at the window')

    def joins_all(self, s: State) -> bool:
        return s.job.values == VALUES and not s.job.waiting

    def judged(self, s: State, name: str) -> bool:
        return True
