# Licensed under the Apache License, Version 2.0; see LICENSE.
"""What the log applies in the model of releases: submissions, cuts, take-overs, commands."""
from release_state import (CURRENT, ENDED, FIRST, GIVEN_UP, HUNG, NEW, NONE, REPLACED, RUNS, STARTED, STOOD_BY, STOP,
                           SUSPEND, Snap)
from search import Violation


class Log:
    """Mixed into the model."""

    # -- submissions: R1, R2, R5
    def submit(self, st, p):
        """The generation that the process p may join and the state after it, or None: SUPERSEDED."""
        release, cand, cur = st.procs[p].release, self.candidate(st), st.current
        for g in (cand, cur):
            if g >= 0 and (st.gens[g].release == release or self.mut == 'release_ignored'):
                return g, st
        if cur < 0 and st.procs[p].gen == STOOD_BY and self.mut == 'standby_is_start' and any(x.role == ENDED for x in st.gens):
            raise Violation('a program that stood by brings back a job that has ended')
        if cur < 0 or len(st.gens) == self.c['generations'] or self.superseded(st, release):
            return None
        if self.c['locked'] and self.mut != 'lock_ignored':
            return None
        by = 'submitted' if self.rank(st, release) < 0 else 'stands in'
        return len(st.gens), self.add(st, release, by)

    def superseded(self, st, release):
        """R5: a release that was chosen after this one has its processes."""
        own = self.rank(st, release, self.mut)
        if own < 0:
            return False
        if self.mut == 'superseded_for_ever':
            return own < len(st.gens) - 1
        if self.mut == 'compares_with_current':
            return self.attended(st, st.gens[st.current].release)
        younger = {x.release for x in st.gens[own + 1:] if self.rank(st, x.release, self.mut) > own}
        later = sorted(r for r in younger if self.attended(st, r))
        if later and (self.mut == 'old_pod_takes_over' or self.mut == 'candidate_again' and st.gens[own].role == GIVEN_UP):
            raise Violation('release %d replaces release %d, which came after it and has its processes' % (release, later[-1]))
        return bool(later)

    def add(self, st, release, by):
        """A new candidate. The one that was there is given up."""
        old = self.candidate(st)
        if old >= 0:
            st = self.with_gen(st, old, role=GIVEN_UP)
        return st._replace(gens=st.gens + (NEW._replace(release=release, by=by),))

    # -- the log's own steps
    def log_steps(self, st):
        cand, cur = self.candidate(st), st.current
        if cand >= 0 and not self.attended(st, st.gens[cand].release):
            yield 'generation %d is given up: it has no process' % (cand + 1), True, self.with_gen(st, cand, role=GIVEN_UP)
        if st.leader >= 0:
            forgot = st._replace(leader=-1)
            yield 'the leader makes generation %d current' % (st.leader + 1), True, self.make_current(forgot, st.leader, cur)
            yield 'the leader dies', False, forgot
        if cur < 0:
            return
        if cand >= 0 and st.cut is None and st.attempt != NONE:
            yield from self.begin_cut(st, cand, cur)
        if st.attempt == RUNS and (st.cut or not self.c['off'] and self.worth(st, cur)):
            yield from self.complete(st, cur)
        if st.cut:
            yield 'the checkpoint is aborted', True, st._replace(cut=None)
        if cand >= 0:
            yield from self.take_over_steps(st, cand, cur)

    def begin_cut(self, st, cand, cur):
        """R4: the old generation stops when the new one can begin."""
        x = st.gens[cand]
        if x.by == 'trial' or not self.may_read(st, cand, cur, st.gens[cur].release):
            return
        if not x.ready and self.mut != 'cut_at_submit':
            return
        if not x.ready:
            raise Violation('generation %d stops for one that never had its processes' % (cur + 1))
        yield 'a checkpoint begins, after which generation %d stops' % (cur + 1), True, st._replace(cut=SUSPEND)

    def may_read(self, st, cand, cur, writer=None):
        """R3: a candidate that cannot read the state is not admitted; writer is the release that adds to it yet."""
        x = st.gens[cand]
        if self.mut == 'narrows' or x.by == 'back to then':
            return True
        if writer and self.types(x.release) < self.types(writer):
            return False
        return self.readable(x.release, self.restore_point(st.gens[cur]))

    def worth(self, st, cur):
        """An empty checkpoint changes nothing but the end of a trial."""
        x = st.gens[cur]
        return x.saved is None or x.saved.next < st.work.next

    def complete(self, st, cur):
        """The entry that completes a checkpoint. R4: it also makes the next generation current."""
        x, before = st.gens[cur], self.restore_point(st.gens[cur])
        units = x.units
        if st.work.next > before.next and self.exactly_once(x.release):
            units += ((before.next, st.work.next),)
        cut, text = st.cut, 'generation %d completes a checkpoint at %d' % (cur + 1, st.work.next)
        trial = self.on_trial(st, cur)
        st = self.with_gen(st, cur, saved=st.work, units=units)._replace(cut=None)
        cand = self.candidate(st)
        if cut is None:
            passed = trial and not self.on_trial(st, cur) and self.mut != 'point_of_trial'
            if passed and cand >= 0 and st.gens[cand].by == 'trial':
                st = self.with_gen(st, cand, role=GIVEN_UP)
            yield text, True, st
        elif cut == SUSPEND and cand < 0:
            yield text + ', and continues', True, st
        elif cut == SUSPEND and self.mut == 'two_entries':
            yield text + ' and stops', True, self.end(st, cur, REPLACED)._replace(leader=cand)
        elif cut == SUSPEND:
            yield text + ', generation %d is current' % (cand + 1), True, self.take(st, cand, cur)
        elif cand >= 0 and self.mut != 'stop_forgets':
            yield text + ', its savepoint; generation %d is current' % (cand + 1), True, self.take(st, cand, cur)
        else:
            yield text + ', its savepoint, and ends', True, self.end(st, cur, ENDED)

    # -- take-over without the old generation: R4, R6
    def take_over_steps(self, st, cand, cur):
        """The entry names what it restores, and is void if that is no longer the newest."""
        x, old = st.gens[cand], st.gens[cur]
        trial = x.by == 'trial'
        late = st.cut == SUSPEND and self.mut != 'no_time_limit' or not self.whole(st, cur) or trial
        entry = (cand, cur, None if trial else old.saved)
        if x.ready and late and st.cut != STOP and entry not in st.net and self.may_read(st, cand, cur):
            yield 'the leader proposes that generation %d takes over' % (cand + 1), True, st._replace(net=st.net | {entry})
        for entry in sorted(st.net, key=repr):
            if entry[:2] != (cand, cur):
                continue
            now = entry[2] == old.saved or trial and self.on_trial(st, cur)
            if st.cut == STOP:
                if self.mut == 'stop_ignored':
                    raise Violation('a savepoint was asked for with stop, and the job is taken over without it')
                continue
            if now or self.mut in ('take_over_any', 'point_of_trial'):
                point = old.saved if now and not trial else entry[2]
                yield 'generation %d takes over' % (cand + 1), True, self.take(st, cand, cur, point or old.base)

    def take(self, st, cand, cur, point=None):
        old, x = st.gens[cur], st.gens[cand]
        point = point or self.restore_point(old)
        border = len(old.units)
        if self.c['off']:  # R6: the state as it is
            point = Snap(st.work.next, st.work.next, 0) if self.mut == 'off_begins_empty' else st.work
        elif old.saved is None and cur == 0 and self.mut == 'latest_again':
            point = Snap(self.c['records'], self.c['records'], 0)
        elif self.mut == 'path_counts':
            point = FIRST
        if x.by == 'back to then':
            if old.saved and self.mut == 'then_not_kept':
                raise Violation('the state that generation %d took over is gone' % (cur + 1))
            point, border = old.base, 0
        st = self.with_gen(st, cur, border=border)
        return self.make_current(st, cand, cur, point)

    def make_current(self, st, cand, cur, point=None):
        if self.is_(st.gens[cand].release, 'laptop'):
            raise Violation('a program that somebody tried on a laptop has the job')
        if self.c['locked'] and st.gens[cand].by == 'submitted':
            raise Violation('a program that names no generation takes over a locked job')
        point = point or next(self.restore_point(x) for x in reversed(st.gens) if x.role == REPLACED)
        if cur >= 0:
            st = self.end(st, cur, REPLACED)
        work = point if self.c['off'] else None
        return self.with_gen(st, cand, role=CURRENT, base=point)._replace(current=cand, work=work)

    def end(self, st, cur, role):
        st = self.with_gen(st, cur, role=role)
        return st._replace(current=-1, attempt=NONE, work=None, cut=None, net=frozenset())

    # -- what persons do
    def person_steps(self, st):
        cur = st.current
        for k, what in enumerate(st.commands):
            rest = st._replace(commands=st.commands[:k] + st.commands[k + 1:])
            if what == 'delete topic':
                yield 'the topic of release 1 is deleted', False, rest._replace(gone=True)
            if cur < 0:
                continue
            if what == 'stop' and st.cut is None and st.attempt == RUNS:
                yield 'holdfast stop', False, rest._replace(cut=STOP)
            elif what == 'cancel':
                cand = self.candidate(rest)
                rest = self.end(rest, cur, ENDED)
                if cand >= 0 and self.mut != 'cancel_current':
                    rest = self.with_gen(rest, cand, role=GIVEN_UP)
                yield 'holdfast cancel', False, rest
            elif what in ('rollback', 'back to then') and cur > 0 and len(st.gens) < self.c['generations']:
                release = self.before(st, cur).release
                if what == 'back to then' or self.types(release) >= self.types(st.gens[cur].release) or self.mut == 'narrows':
                    yield 'holdfast ' + what, False, self.add(rest, release, what)

    @staticmethod
    def before(st, g):
        """The generation that g replaced."""
        return next(x for x in reversed(st.gens[:g]) if x.role == REPLACED)

    # -- trial: R4
    def fail_on_trial(self, st, cur):
        """Three times: the one before it continues, if its program stands by."""
        if not self.on_trial(st, cur) or self.candidate(st) >= 0 or len(st.gens) == self.c['generations']:
            return
        if self.mut == 'no_trial' or st.attempt == HUNG and self.mut == 'hanging_is_fine':
            return
        release = self.before(st, cur).release
        if any(p.release == release and p.step == STARTED for p in st.procs):
            yield 'generation %d has failed three times on trial' % (cur + 1), True, self.add(st, release, 'trial')
