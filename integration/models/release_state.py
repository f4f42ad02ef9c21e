# Licensed under the Apache License, Version 2.0; see LICENSE.
"""The state of the model of releases, and what must hold in it."""
from typing import NamedTuple

from search import Violation, put

CANDIDATE, CURRENT, REPLACED, GIVEN_UP, ENDED = 'candidate', 'current', 'replaced', 'given up', 'ended'
OFF, STARTED, ANSWERED, STREAM = 'off', 'started', 'answered', 'stream'
SUSPEND, STOP = 'suspend', 'stop'
STOOD_BY = -2  # Proc.gen of one whose generation was replaced; -1: it has only started
NONE, RUNS, HUNG = 'none', 'runs', 'hung'


class State(NamedTuple):
    gens: tuple       # Gen, in the order of their numbers
    current: int      # index of the one that has the job; -1: none
    attempt: str      # of the current generation: NONE, RUNS, HUNG
    work: object      # None | what it has counted, a Snap; without checkpoints the working state, which stays
    cut: object       # None | SUSPEND | STOP: a checkpoint after which nothing is processed
    procs: tuple      # Proc, in the order of their deployment
    net: frozenset    # TakeOver entries under way: applied at any later time, or never
    leader: int       # what only the leader's memory has (one mutation); -1: nothing
    seen: int         # the next record whose output no reader has seen
    line: int         # the generation of the newest output
    faults: int       # deaths of processes that may still come
    commands: tuple   # what a person may still do
    gone: bool        # the topic of the first release was deleted


class Snap(NamedTuple):
    """State with the position that belongs to it: it counts the records first, first + 1 ... next - 1."""
    first: int
    next: int
    type: int  # version of the state's type


class Gen(NamedTuple):
    """A generation: in the log a job of its own."""
    release: int
    role: str
    by: str         # 'submitted', 'stands in', 'trial' (that failed), or a command: 'rollback', 'back to then'
    base: object    # the Snap that it was restored from; kept until the next take-over
    saved: object   # its newest completed checkpoint
    units: tuple    # output of its completed checkpoints: (first, next) of the records
    border: int     # so many of them count
    out: int        # so many are published
    closed: bool    # its sinks are closed: nothing more can be published under their ids
    ready: bool     # it had a stream for every subtask


class Proc(NamedTuple):
    release: int
    step: str
    gen: int


FIRST = Snap(0, 0, 0)
NEW = Gen(0, CANDIDATE, 'submitted', None, None, (), 99, 0, False, False)


class Base:
    """Initial state, helpers, invariants."""
    checks = ('goal', 'chosen')
    stuck = {'goal': 'stuck: a program that can do the work waits, and nobody does it',
             'chosen': 'stuck: the release that was chosen last waits, and another one keeps the job'}

    def __init__(self, cfg, mut=None):
        self.c, self.mut = cfg, mut

    def initial(self):
        c = self.c
        first = NEW._replace(release=c['pods'][0], role=CURRENT, base=FIRST, ready=True)
        procs = tuple(Proc(r, STREAM, 0) if r == first.release else Proc(r, OFF, -1) for r in c['pods'])
        work = FIRST if c['off'] else None
        return State((first,), 0, NONE, work, None, procs, frozenset(), -1, 0, 0, c['faults'], c['commands'], False)

    def succ(self, st):
        """Yields (text, good?, state). Good: a step without a fault, and without a person."""
        yield from self.log_steps(st)
        yield from self.work_steps(st)
        yield from self.publish_steps(st)
        yield from self.person_steps(st)
        for p in range(len(st.procs)):
            yield from self.process_steps(st, p)

    # -- helpers
    @staticmethod
    def with_gen(st, g, **more):
        return st._replace(gens=put(st.gens, g, st.gens[g]._replace(**more)))

    @staticmethod
    def candidate(st):
        return next((g for g, x in enumerate(st.gens) if x.role == CANDIDATE), -1)

    def is_(self, release, what):
        return self.c['releases'].get(release) == what

    def streams(self, st, g):
        """Processes that could have the subtasks of g. R2: a stream names the job id of its generation."""
        return [p for p in st.procs if p.step == STREAM and (p.gen == g or self.mut == 'streams_by_uid')]

    def whole(self, st, g):
        return g >= 0 and len(self.streams(st, g)) >= self.c['subtasks']

    def attended(self, st, release):
        """R5: it has its processes, or had them within the minute: one that starts again does so within it, or never."""
        return sum(p.step != OFF and p.release == release for p in st.procs) >= self.c['subtasks']

    @staticmethod
    def rank(st, release, mut=None):
        """R5: the newest generation of the release that does not just stand in; -1: none."""
        own = (g for g, x in enumerate(st.gens) if x.release == release and (x.by != 'stands in' or mut == 'stand_in_stays'))
        return max(own, default=-1)

    def on_trial(self, st, g):
        """R4: until a checkpoint that has moved."""
        x = st.gens[g]
        if self.mut == 'empty_ends_trial':
            return x.saved is None
        return x.by != 'trial' and g > 0 and (x.saved is None or x.saved.next == x.base.next)

    @staticmethod
    def restore_point(x):
        return x.saved or x.base

    def readable(self, release, snap):
        """R3: a type may become wider, never narrower."""
        return snap is None or self.types(release) >= snap.type

    def types(self, release):
        return 1 if self.is_(release, 'wider type') else 0

    # -- invariants
    def show(self, st, g, first, nxt, exactly_once=True):
        """Output of generation g for the records first ... nxt - 1 is visible."""
        seen = st.seen
        if st.line > g:
            raise Violation('output of generation %d is visible after that of generation %d' % (g + 1, st.line + 1))
        if st.line < g and self.repeats(st, g):
            seen = min(seen, st.gens[g].base.next)
        if first > seen:
            raise Violation('output for record %d is visible before that for record %d' % (first, seen))
        if exactly_once and first < seen:
            raise Violation('output for record %d is visible twice' % first)
        return st._replace(seen=max(seen, nxt), line=g)

    def repeats(self, st, g):
        """The command says so, or the sink of a generation before this one did."""
        back = any(x.by == 'back to then' for x in st.gens[st.line + 1:g + 1])
        return back or any(self.is_(x.release, 'at least once') for x in st.gens[:g])

    def begins(self, st, g, snap):
        """An attempt of generation g begins from snap, which must be the job's whole state."""
        x = st.gens[g]
        for p in self.streams(st, g):
            if p.release != x.release:
                raise Violation('code of release %d gets the state of release %d' % (p.release, x.release))
        if snap.first > 0:
            raise Violation('the counts of %d records are lost' % snap.first)
        if not self.readable(x.release, snap):
            raise Violation('release %d gets state of a type that it does not have' % x.release)

    # -- progress
    def goal(self, st):
        """All input is counted and its output visible; or the job has ended; or a person has been asked."""
        if st.current < 0:
            return any(x.role == ENDED for x in st.gens) and self.candidate(st) < 0
        return st.seen == self.c['records'] or self.asked(st)

    def asked(self, st):
        """R3: those that have a process cannot read the state; describe says so and names the command."""
        snap = self.restore_point(st.gens[st.current])
        return not any(p.step != OFF and self.readable(p.release, snap) for p in st.procs)

    def chosen(self, st):
        """R5: of the releases that have their processes, the one that was chosen last has the job."""
        if st.current < 0 or self.asked(st):
            return True
        release = st.gens[st.current].release
        if self.c['rolling']:
            return release == 2
        rank = self.rank(st, release)
        return not any(self.rank(st, p.release) > rank and self.attended(st, p.release) for p in st.procs)

    def judged(self, st, name):
        """A program that can do the work is there, as many of it as are needed."""
        if len(st.gens) >= self.c['generations']:
            return False
        return name == 'chosen' or any(self.able(st, p.release) and self.attended(st, p.release) for p in st.procs)

    def able(self, st, release):
        if self.c['locked'] and release > 1 or st.gone and release == 1:
            return False
        return self.c['releases'].get(release) not in ('hangs', 'hangs later', 'fails', 'dies', 'laptop', 'no topic')
