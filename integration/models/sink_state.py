# Licensed under the Apache License, Version 2.0; see LICENSE.
"""The state of the model of exactly-once output, and what must hold in it."""
from typing import NamedTuple

from search import Violation, put

BEGINNING = (0, False, 0)  # a marker is (n, closed?, hash); the hash only where a configuration needs it
OVER = -1                  # the layout of a job that is over
IDLE = ('idle', 0, None, None, ())


class State(NamedTuple):
    jobs: tuple     # Job: the first, then what was restored from it
    procs: tuple    # by sink id: Proc, oldest first
    net: tuple      # under way, arrives at any time or never: acks, Kafka requests, Assigns (one mutation)
    brokers: tuple  # by sink id: Txn
    visible: tuple  # by lineage: next record of each key that no read_committed reader has seen; () not begun
    expiries: int   # of markers, still to come
    asked: tuple    # by sink id: a person has been asked
    backup: object  # None | 'none left' | the Job of a backup of the cluster


class Job(NamedTuple):
    """The coordinator's record of a job and of its sinks. Each entry of the log is one step."""
    next_id: int
    pending: object    # None | (n, base, ack by sink id); an ack is (token, unit, positions)
    sequence: tuple    # completed checkpoints: (n, unit by sink id or None, positions by key,
                       # OPENED by sink id)
    tokens: tuple      # newest token by sink id
    layout: int        # index of the layout in force, or OVER
    borders: tuple     # lengths of the sequence at changes of parallelism and at the restore
    published: tuple   # by sink id: newest PUBLISHED; 0 OPENED; -1 never OPENED
    deleted: int       # of how many completed checkpoints the units are gone
    closed: tuple      # by sink id: True once closed, or if there is nothing to close
    takes_over: bool   # the job that it was restored from is over


class Proc(NamedTuple):
    """One attempt of a subtask and the publisher of its sink id; old ones are zombies."""
    job: int
    token: int
    positions: object  # by key; None: processes nothing
    spool: tuple       # pieces closed by a barrier: (n, records)
    open: tuple        # records since the last barrier
    view: object       # of PUBLISHED, where a mutation trusts it
    pub: tuple         # (step, epoch, marker that was read, marker to commit, records)


class Txn(NamedTuple):
    """What Kafka knows of one transactional.id, and of the group with its marker."""
    epoch: int
    state: str          # empty, ongoing, committing, aborting
    out_done: bool      # the control record is on the partition of the output
    offset_done: bool   # ... on the partition of the offsets
    records: tuple      # of the open transaction
    pending: object     # None | (marker, decided?): committed with a transaction, not yet readable
    marker: object      # None: there is none
    out_epoch: int      # newest epoch that the partition of the output has seen (old brokers)
    offset_epoch: int


class Base:
    """Initial state, helpers, invariants."""
    checks = ('goal',)
    stuck = {'goal': 'I2 stuck: a completed unit is never published'}

    def __init__(self, cfg, mut=None):
        self.c, self.mut = cfg, mut
        self.sinks = cfg['sinks']           # (lineage, index) by sink id
        self.n = len(self.sinks)
        self.keys = len(cfg['records'])

    def initial(self):
        c = self.c
        first = BEGINNING if c['opened'] else None
        begun = 0 if c['opened'] else -1
        job = Job(1, None, (), (1,) * self.n, 0, (), (begun,) * self.n, 0, (True,) * self.n, False)
        procs = tuple((Proc(0, 1, (0,) * self.keys, (), (), self.view(job, s), IDLE),) if c['layouts'][0][s] else () for s in range(self.n))
        txn = Txn(0, 'empty', False, False, (), None, first, 0, 0)
        lines = 1 + max(line for line, _ in self.sinks)
        return State((job,), procs, (), (txn,) * self.n, ((0,) * self.keys,) + ((),) * (lines - 1), c['expiries'],
                     (False,) * self.n, None if c['backup'] else 'none left')

    def succ(self, st):
        """Yields (text, good?, state). Good: a step without a fault of the newest publisher or of the broker."""
        yield from self.log_steps(st)
        for s in range(self.n):
            yield from self.broker_steps(st, s)
            for j in range(len(st.procs[s])):
                yield from self.subtask_steps(st, s, j)
                yield from self.publisher_steps(st, s, j)

    # -- helpers
    def name(self, s):
        line, index = self.sinks[s]
        return '%s/%d' % ('ABC'[line], index)

    def marker(self, job, s, n, closed=False):
        return (n, closed, self.hash(job, s, n) if n else 0)

    def hash(self, job, s, n):
        """E10: over the unit and the hash of the unit before it. Only an id that comes again needs it."""
        if not self.c['backup'] or self.mut == 'hash_ignored':
            return 0
        units = tuple((e[0], e[1][s]) for e in job.sequence if e[0] <= n and e[1][s] is not None)
        return units[-1] if self.mut == 'hash_of_unit' else units

    @staticmethod
    def text(m):
        return 'none' if m is None else '%s%d' % ('closed at ' if m[1] else '', m[0])

    @staticmethod
    def ids(job, s, length=None):
        """The sequence of a sink id."""
        return [e[0] for e in job.sequence[:length] if e[1][s] is not None]

    @staticmethod
    def unit(job, s, n):
        """The records of unit n, None when it has been deleted."""
        for j, e in enumerate(job.sequence):
            if e[0] == n:
                return e[1][s] if j >= job.deleted else None
        return None

    def canon(self, st, s):
        """Only the order of the epochs of a sink id matters: they are numbered anew, so retries are unbounded."""
        b = st.brokers[s]
        seen = {0, b.epoch, b.out_epoch, b.offset_epoch}
        seen.update(p.pub[1] for p in st.procs[s])
        seen.update(x[3] for x in st.net if x[0] == 'request' and x[1] == s)
        order = sorted(seen)
        if order[-1] == len(order) - 1:
            return st
        to = {e: j for j, e in enumerate(order)}
        b = b._replace(epoch=to[b.epoch], out_epoch=to[b.out_epoch], offset_epoch=to[b.offset_epoch])
        procs = tuple(p._replace(pub=(p.pub[0], to[p.pub[1]]) + p.pub[2:]) for p in st.procs[s])
        net = tuple(sorted((x[:3] + (to[x[3]],) + x[4:] if x[0] == 'request' and x[1] == s else x for x in st.net), key=repr))
        return st._replace(procs=put(st.procs, s, procs), net=net, brokers=put(st.brokers, s, b))

    # -- invariants
    def show(self, st, s, records, marker):
        """A commit of sink id s is decided: I1, I3, I4 and I6. Readers see a partition in the order of offsets up
        to the first open transaction, so what is decided now lies before all that is produced later."""
        line = self.sinks[s][0]
        old = st.brokers[s].marker
        if old and old[1] and marker and not marker[1]:
            raise Violation('I6 sink id %s is closed, and %s is published after it' % (self.name(s), self.text(marker)))
        seen = list(st.visible[line])
        for key, offset, version in records:
            known = any(e[1][s] and (key, offset, version) in e[1][s] for job in st.jobs for e in job.sequence)
            if offset < seen[key]:
                raise Violation('I1 record %d of key %d is visible twice%s' % (offset, key, '' if known else ', in two versions'))
            if not known:
                raise Violation('I4 record %d of key %d is visible, but in no completed checkpoint' % (offset, key))
            if offset > seen[key]:
                raise Violation('I3 record %d of key %d is visible before record %d' % (offset, key, seen[key]))
            seen[key] += 1
        if records:
            self.lines(st, line)
        return put(st.visible, line, tuple(seen))

    def lines(self, st, line):
        """What a restore asks of the order in which units of two lineages become visible."""
        for k, job in enumerate(st.jobs[1:], 1):
            start = job.sequence[job.borders[-1] - 1][2]
            if k == line and any(a < b for a, b in zip(st.visible[0], start)):
                raise Violation('I3 a unit of the restored job is visible before the units up to its checkpoint')
            if k > line and job.takes_over and any(a > b for a, b in zip(st.visible[k], start)):
                raise Violation('I6 a unit of the job that has ended is visible after one of the job restored from it')

    def goal(self, st):
        """Everything completed is visible and recorded, or a person has been asked."""
        if any(st.asked):
            return True
        for k, job in enumerate(st.jobs):
            if not job.sequence or any(x.takes_over for x in st.jobs[k + 1:]):
                continue
            start = job.sequence[job.borders[-1] - 1][2] if k else ()
            if any(a < b for a, b in zip(st.visible[k], job.sequence[-1][2])) or any(a < b for a, b in zip(st.visible[0], start)):
                return False
            if not all(job.closed):
                return False
            if any(ids and job.published[s] < ids[-1] for s in range(self.n) for ids in (self.ids(job, s),)):
                return False
        return True

    @staticmethod
    def judged(st, name):
        return True
