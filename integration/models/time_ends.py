# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Rules U7 to U11: the end of a listing, the end of a run, and the end of a partition of files.

Each time is a window of its own. A time t as watermark or data time means that all windows before t are complete.
"""
from typing import Iterator, NamedTuple, Optional

from search import Violation, put

TIMES, NONE = 3, -1


class Progress(NamedTuple):
    """What a checkpoint has of a watched directory."""
    rows: int    # rows read
    newest: int  # the highest time among them
    time: int


class Watching(NamedTuple):
    job: Progress
    saved: Progress
    restarts: int


class Listings:
    """The rows of two listings. Those of the second are no older than any of the first."""
    ROWS, ENDS = (0, 1, 0, 2, 1), (3, 5)
    checks = ('reaches_newest',)
    stuck = {'reaches_newest': 'time never reaches the newest row'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> Watching:
        job = Progress(0, NONE, NONE)
        return Watching(job, job, 1)

    def succ(self, s: Watching) -> Iterator[tuple[str, bool, Watching]]:
        job = s.job
        if job.rows < len(self.ROWS):
            if self.ROWS[job.rows] < job.time:
                raise Violation('a row is late because of another file of its listing')
            yield 'a row is read', True, s._replace(job=job._replace(rows=job.rows + 1, newest=max(job.newest, self.ROWS[job.rows])))
        if job.rows in self.ENDS or self.mutation == 'moves_within_listing':
            yield 'time moves', True, s._replace(job=job._replace(time=job.newest))
        if s.restarts:
            yield 'checkpoint', True, s._replace(saved=job._replace(newest=job.time) if self.mutation == 'listing_not_restored' else job)
            yield 'restart', False, Watching(s.saved, s.saved, s.restarts - 1)

    def reaches_newest(self, s: Watching) -> bool:
        return s.job.time == max(self.ROWS)

    def judged(self, s: Watching, name: str) -> bool:
        return True


class Run(NamedTuple):
    runs: int          # that have ended
    left: int          # records that this run may still read
    newest: int
    watermark: int
    data: int
    content: tuple     # the count of each window
    timers: frozenset  # a window sets its timer with its first record
    table: tuple
    counted: tuple     # records of each window that were not counted as late


class Runs:
    """A bounded job reads records of any time, and upserts the count of each window."""
    RUNS, RECORDS = 3, 2
    checks = ('ends',)
    stuck = {'ends': 'the last run never ends'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> Run:
        zeros = (0,) * TIMES
        return Run(0, self.RECORDS, NONE, NONE, NONE, zeros, frozenset(), zeros, zeros)

    def succ(self, s: Run) -> Iterator[tuple[str, bool, Run]]:
        if s.runs == self.RUNS:
            return
        for t in range(TIMES) if s.left else ():
            yield f'a record of time {t} is read', True, self.take(s._replace(left=s.left - 1, newest=max(s.newest, t)), t)
        yield 'the input ends', True, self.end(s)

    def take(self, s: Run, t: int) -> Run:
        if t < s.data:
            return s
        count = s.content[t] + 1
        s = s._replace(content=put(s.content, t, count), counted=put(s.counted, t, s.counted[t] + 1))
        if t < s.watermark:
            return s._replace(table=put(s.table, t, count))
        return s._replace(timers=s.timers | {t}) if count == 1 else s

    def end(self, s: Run) -> Run:
        table = tuple(s.content[t] if t in s.timers else s.table[t] for t in range(TIMES))
        if table != s.counted:
            raise Violation('after a run, a total lacks a record that was not counted as late')
        data = TIMES if self.mutation == 'end_moves_data' else max(s.data, s.newest)
        content = tuple(0 if t < data else n for t, n in enumerate(s.content))
        watermark = data if self.mutation == 'kept_windows_open' else max(s.watermark, data, *(t + 1 for t in s.timers))
        if self.mutation in ('end_moves_data', 'data_time_forgotten'):
            data = NONE
        return Run(s.runs + 1, self.RECORDS, s.newest, watermark, data, content, frozenset(), table, s.counted)

    def ends(self, s: Run) -> bool:
        return s.runs == self.RUNS

    def judged(self, s: Run, name: str) -> bool:
        return True


class JoinRun(NamedTuple):
    runs: int
    newest: int    # the time of the newest value
    data: int      # the rows before this time are discarded
    reported: int  # a value up to this time gets a notice
    stream_ended: bool


class JoinRuns:
    """A bounded job joins values of any time with a table that has a row for each time, and cannot withdraw its results."""
    RUNS = 3
    checks = ('ends',)
    stuck = {'ends': 'the last run never ends'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> JoinRun:
        return JoinRun(0, NONE, NONE, NONE, False)

    def succ(self, s: JoinRun) -> Iterator[tuple[str, bool, JoinRun]]:
        if s.runs == self.RUNS:
            return
        if s.stream_ended:
            passed = TIMES - 1 if self.mutation == 'ended_not_holding' else s.newest
            yield 'the table moves time', True, s._replace(data=max(s.data, passed))
            ended = TIMES - 1 if self.mutation == 'end_drops_rows' else s.newest
            yield 'the table ends', True, JoinRun(s.runs + 1, s.newest, max(s.data, ended), s.newest, False)
            return
        for t in range(TIMES):
            if s.reported < t < s.data:
                raise Violation('a value misses its row without a notice')
            yield f'a value of time {t} is joined', True, s._replace(newest=max(s.newest, t))
        yield 'the stream ends', True, s._replace(stream_ended=True)

    def ends(self, s: JoinRun) -> bool:
        return s.runs == self.RUNS

    def judged(self, s: JoinRun, name: str) -> bool:
        return True


class Draining(NamedTuple):
    newest: tuple   # the time of each sender's newest record
    drained: tuple  # whether each sender has reached the end of time
    data: int


class Drains:
    """Two senders have records in order. A drain reaches one after the other, and then the job runs again."""
    checks = ('reaches_newest',)
    stuck = {'reaches_newest': 'data time never reaches the newest records'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> Draining:
        return Draining((0, 0), (False, False), NONE)

    def succ(self, s: Draining) -> Iterator[tuple[str, bool, Draining]]:
        running = [i for i, drained in enumerate(s.drained) if not drained]
        for i in running:
            if s.newest[i] < s.data:
                raise Violation('a record that comes in order is late after a drain')
            yield f'sender {i} has a record', True, s._replace(newest=put(s.newest, i, min(s.newest[i] + 1, TIMES - 1)))
            yield f'sender {i} is drained', True, s._replace(drained=put(s.drained, i, True))
        holding = [s.newest[i] for i in running] if self.mutation == 'drained_not_holding' else s.newest
        yield 'data time moves', True, s._replace(data=max(s.data, min(holding, default=NONE)))
        if not running:
            yield 'the job runs again', True, s._replace(drained=(False, False))

    def reaches_newest(self, s: Draining) -> bool:
        return s.data == TIMES - 1

    def judged(self, s: Draining, name: str) -> bool:
        return True


class Writing(NamedTuple):
    read: int
    watermark: int
    held: tuple    # times of the rows that the join holds
    complete: int  # partitions before this one have their marker


class Marker:
    """Rows come in order, and a join holds each until the watermark is WAIT further. Each time is a partition."""
    ROWS, WAIT = (0, 0, 1, 2, 3), 1
    checks = ('marks_all',)
    stuck = {'marks_all': 'a partition never gets its marker'}

    def __init__(self, mutation: Optional[str]) -> None:
        self.mutation = mutation

    def initial(self) -> Writing:
        return Writing(0, NONE, (), 0)

    def succ(self, s: Writing) -> Iterator[tuple[str, bool, Writing]]:
        data = self.ROWS[s.read - 1] if s.read else NONE
        if s.read < len(self.ROWS):
            yield 'a row is read', True, self.release(s._replace(read=s.read + 1, held=s.held + (self.ROWS[s.read],)), self.ROWS[s.read])
        if s.watermark <= max(self.ROWS):
            yield 'the clock moves the watermark', True, self.release(s, s.watermark + 1)
        time = s.watermark if self.mutation == 'marker_by_watermark' else data
        wait = 0 if self.mutation == 'marker_ignores_join' else self.WAIT
        yield 'markers are written', True, s._replace(complete=max(s.complete, time - wait))

    def release(self, s: Writing, to: int) -> Writing:
        watermark = max(s.watermark, to)
        held = tuple(t for t in s.held if t + self.WAIT >= watermark)
        if any(t < s.complete for t in s.held if t not in held):
            raise Violation('a row that came in order is written after the marker of its partition')
        return s._replace(watermark=watermark, held=held)

    def marks_all(self, s: Writing) -> bool:
        return s.complete >= max(self.ROWS) - self.WAIT

    def judged(self, s: Writing, name: str) -> bool:
        return True
