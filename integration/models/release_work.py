# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Programs, their attempts and their output in the model of releases."""
from release_state import ANSWERED, CANDIDATE, CURRENT, ENDED, HUNG, NONE, OFF, RUNS, STARTED, STOOD_BY, STREAM
from search import put


class Work:
    """Mixed into the model."""

    def exactly_once(self, release):
        return not self.c['off'] and not self.is_(release, 'at least once')

    # -- processes
    def process_steps(self, st, p):
        x = st.procs[p]
        who = 'process %d (release %d) ' % (p + 1, x.release)
        to = lambda s, **more: s._replace(procs=put(s.procs, p, x._replace(**more)))
        if x.step == OFF:
            if not self.c['rolling'] or self.surge(st, x):
                yield who + 'starts', bool(self.c['rolling']), to(st, step=STARTED, gen=-1)
            return
        if self.c['rolling'] and x.release == 1 and self.may_end(st):
            yield who + 'is ended by the deployment', True, self.lost(to(st, step=OFF, gen=-1))
        if st.faults:
            yield who + 'dies', False, self.lost(to(st, step=OFF, gen=-1)._replace(faults=st.faults - 1))
        if x.step == STARTED:
            if self.is_(x.release, 'laptop') and self.mut != 'context_followed':
                return  # R7
            answer = self.submit(st, p)
            if answer:
                g, after = answer
                yield who + 'submits: generation %d' % (g + 1), True, to(after, step=ANSWERED, gen=g)
                if after != st:
                    yield who + 'submits, and the answer is lost', False, after
            return
        role = st.gens[x.gen].role
        if role == ENDED:
            yield who + 'has ended with its job', True, to(st, step=OFF, gen=-1)
        elif role not in (CANDIDATE, CURRENT):
            if self.mut != 'streams_by_uid':
                yield who + 'is superseded, and stands by', True, to(st, step=STARTED, gen=STOOD_BY)
        elif x.step == ANSWERED and self.is_(x.release, 'dies'):
            yield who + 'runs out of memory', True, to(st, step=OFF, gen=-1)
        elif x.step == ANSWERED:
            after = to(st, step=STREAM)
            ready = st.gens[x.gen].ready or self.whole(after, x.gen)
            yield who + 'opens its stream', True, self.with_gen(after, x.gen, ready=ready)

    def lost(self, st):
        """An attempt ends with any of its processes. Without checkpoints the working state stays."""
        if st.current < 0 or st.attempt == NONE or self.whole(st, st.current) and self.mut != 'streams_by_uid':
            return st
        return st._replace(attempt=NONE, work=st.work if self.c['off'] else None, cut=None)

    # -- a rolling deployment: one process more than needed, and none less that is ready
    def surge(self, st, x):
        return x.release > 1 and sum(p.step != OFF for p in st.procs) <= self.c['subtasks']

    def may_end(self, st):
        return sum(self.answers_probe(st, k) for k in range(len(st.procs))) > self.c['subtasks']

    def answers_probe(self, st, k):
        """True once the program runs, waits for its turn, or stands by."""
        p = st.procs[k]
        if self.mut == 'ready_when_running':
            return p.step == STREAM and p.gen == st.current
        return p.step in (ANSWERED, STREAM) or p.step == STARTED and self.submit(st, k) is None

    # -- attempts of the current generation
    def work_steps(self, st):
        cur = st.current
        if cur < 0:
            return
        x = st.gens[cur]
        who = 'generation %d ' % (cur + 1)
        if st.attempt == NONE:
            if self.whole(st, cur) and (self.exactly_once(x.release) or self.mut == 'no_gate' or not self.waiting(st, cur)):
                snap = st.work if self.c['off'] else self.restore_point(x)
                self.begins(st, cur, snap)
                work = snap._replace(type=max(snap.type, self.types(x.release)))
                yield who + 'begins at %d' % snap.next, True, st._replace(attempt=RUNS, work=work)
            return
        what = self.c['releases'].get(x.release)
        if st.attempt == HUNG:
            yield from self.fail_on_trial(st, cur)
            return
        if st.cut or st.work.next == self.c['records']:
            return
        if what == 'hangs' or what == 'hangs later' and st.work.next > 0:
            yield who + 'hangs in record %d' % st.work.next, True, st._replace(attempt=HUNG)
            return
        if what in ('fails', 'failed once'):
            yield from self.fail_on_trial(st, cur)
        if what == 'fails':
            return
        after = st._replace(work=st.work._replace(next=st.work.next + 1))
        if not self.exactly_once(x.release):
            after = self.show(after, cur, st.work.next, st.work.next + 1, False)
        yield who + 'counts record %d' % st.work.next, True, after

    # -- output of completed checkpoints: R2, R6
    def waiting(self, st, g):
        """Output of the generations before g that is not published."""
        return any(x.out < min(x.border, len(x.units)) for x in st.gens[:g])

    def publish_steps(self, st):
        for g, x in enumerate(st.gens):
            if x.out >= len(x.units):
                continue
            text = 'a unit of generation %d is published' % (g + 1)
            if x.out >= x.border:  # R2: a node that was cut off; sinks with an id of their own can be closed
                if (not x.closed or self.mut == 'shared_sinks') and not self.waiting(st, g):
                    yield text + ' by a node that was cut off', False, self.publish(st, g)
            elif self.arrives(st, g, x) and not self.waiting(st, g):
                yield text, True, self.publish(st, g)

    def publish(self, st, g):
        """Before the first output of a generation the sinks of those before it are closed."""
        x = st.gens[g]
        st = self.with_gen(self.show(st, g, *x.units[x.out]), g, out=x.out + 1)
        gens = tuple(y._replace(closed=True) if k < g and y.units else y for k, y in enumerate(st.gens))
        return st._replace(gens=gens)

    def arrives(self, st, g, x):
        """R6: where its own generation said, or the current one if nothing can arrive there."""
        if self.there(st, x.release):
            return True
        if self.mut == 'waits_where_said' or self.mut == 'only_unopened' and x.out:
            return False
        return st.current > g and self.there(st, st.gens[st.current].release)

    def there(self, st, release):
        """The topic of the release exists."""
        return not self.is_(release, 'no topic') and not (st.gone and release == 1)
