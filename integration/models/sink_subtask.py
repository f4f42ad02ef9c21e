# Licensed under the Apache License, Version 2.0; see LICENSE.
"""A subtask and the spool of its host in the model of exactly-once output."""
from search import put


class Subtask:
    """Mixed into the model. A record is (key, offset, version): after a rollback it has another version, so that
    "twice" and "in two versions" are told apart."""

    def subtask_steps(self, st, s, j):
        p = st.procs[s][j]
        job = st.jobs[p.job]
        if p.positions is None or job.layout < 0 or self.c['whole']:
            return
        current = p.token == job.tokens[s]
        if not current and self.mut != 'spool_no_token' and not self.c['zombies_work']:
            return
        for key in self.c['layouts'][job.layout][s]:
            if p.positions[key] < self.c['records'][key]:
                yield self.put_out(st, s, j, p, key, current)
        if (current or self.c['zombies_work']) and job.pending and job.pending[2][s] is None:
            if not p.spool or p.spool[-1][0] != job.pending[0]:
                yield self.barrier(st, s, j, p, job)

    def put_out(self, st, s, j, p, key, current):
        offset = p.positions[key]
        record = (key, offset, 10 * p.job + p.token if self.c['differs'] else 0)
        q = p._replace(positions=put(p.positions, key, offset + 1))
        procs = st.procs[s]
        if current or self.mut != 'spool_no_token':
            procs = put(procs, j, q._replace(open=p.open + (record,)))
        else:  # a frame of an old token lands in the spool of the new one
            last = procs[-1]
            procs = put(procs, j, q)[:-1] + (last._replace(open=last.open + (record,)),)
        return ('%s, token %d, puts out record %d of key %d' % (self.name(s), p.token, offset, key), False,
                st._replace(procs=put(st.procs, s, procs)))

    def barrier(self, st, s, j, p, job):
        """E2: the unit is everything since the base. The spool keeps it until the base of a barrier is behind it, so
        what was put out for an aborted checkpoint is in the next unit, which is uploaded anew."""
        n, base, _ = job.pending
        if self.mut == 'base_of_lagging_view':
            base = job.sequence[-2][0] if len(job.sequence) > 1 else 0
            spool = p.spool + ((n, p.open),)
        else:
            spool = tuple(x for x in p.spool if x[0] > base) + ((n, p.open),)
        unit = p.open if self.mut == 'aborted_piece_dropped' else sum((x[1] for x in spool if x[0] > base), ())
        ack = ('ack', p.job, s, p.token, n, unit, p.positions)
        procs = put(st.procs[s], j, p._replace(spool=spool, open=()))
        return ('%s, token %d, passes barrier %d: unit %s' % (self.name(s), p.token, n, unit), False,
                st._replace(procs=put(st.procs, s, procs), net=tuple(sorted(st.net + (ack,), key=repr))))
