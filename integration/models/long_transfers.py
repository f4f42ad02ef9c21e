# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Restores and uploads that take longer than the checkpoint timeout (rules L1 and L2)."""
from typing import Iterator, NamedTuple, Optional

from search import Violation

RESTORING, OPEN, UPLOADING = 'restoring', 'open', 'uploading'
TIMEOUT = 2  # the checkpoint timeout, in ticks


class State(NamedTuple):
    """One subtask: what the log has, what its newest host does, and what the leader remembers."""
    token: int = 1
    loading: bool = True
    pending: bool = False
    completed: bool = False
    host_token: int = 0
    phase: str = OPEN
    left: int = 0  # ticks of work until the restore or the upload is done
    hung: bool = False
    loaded: frozenset[int] = frozenset()  # tokens of the LoadState entries that are under way
    waited: int = 0  # ticks that the leader has waited without seeing progress
    faults: int = 0


Step = tuple[str, bool, State]


class Slow:
    """Time passes in ticks. A restore and an upload each take three timeouts; all other steps take no time."""
    checks = ('done',)
    stuck = {'done': 'stuck: no checkpoint completes'}

    def __init__(self, cfg: dict, mut: Optional[str] = None) -> None:
        self.faults, self.mut = cfg['faults'], mut

    def initial(self) -> State:
        return State(loading=self.mut != 'runs_while_restoring')

    def succ(self, s: State) -> Iterator[Step]:
        if s.completed:
            return
        prompt = list(self.prompt_steps(s))
        yield from prompt or self.tick(s)
        for token in sorted(s.loaded - {s.token}):
            loading = s.loading and self.mut != 'loaded_any_token'
            yield 'LoadState of the old token %d' % token, True, s._replace(loaded=s.loaded - {token}, loading=loading)
        if s.faults < self.faults:
            after = s._replace(faults=s.faults + 1)
            yield 'the host hangs', False, after._replace(hung=True)
            yield 'the host dies; Assign %d' % (s.token + 1), False, self.assign(after)
            yield 'the leader changes', False, after._replace(waited=0)

    def assign(self, s: State) -> State:
        return s._replace(token=s.token + 1, loading=self.mut != 'runs_while_restoring', pending=False, waited=0)

    def prompt_steps(self, s: State) -> Iterator[Step]:
        if s.token in s.loaded:
            yield 'LoadState of token %d' % s.token, True, s._replace(loaded=s.loaded - {s.token}, loading=False, waited=0)
        if not s.loading and not s.pending:
            yield 'Begin', True, s._replace(pending=True, waited=0)
        if s.host_token < s.token:
            yield 'a host begins to restore', True, s._replace(host_token=s.token, phase=RESTORING, left=3 * TIMEOUT, hung=False)
        elif s.hung:
            return
        elif s.phase == RESTORING and s.left == 0:
            yield 'the state is open', True, s._replace(phase=OPEN, loaded=s.loaded | {s.token})
        elif s.phase == OPEN and s.pending:
            yield 'cut', True, s._replace(phase=UPLOADING, left=3 * TIMEOUT)
        elif s.phase == UPLOADING and s.left == 0:
            yield 'ack: COMPLETED', True, s._replace(completed=True)

    def tick(self, s: State) -> Iterator[Step]:
        """The host works and reports its progress; the leader ends an attempt that has made none for the timeout."""
        works = not s.hung
        counts = s.phase == RESTORING and s.loading and self.mut != 'restore_expires' or s.phase == UPLOADING and self.mut != 'upload_expires'
        watched = s.pending or self.mut != 'restore_unwatched'
        s = s._replace(left=s.left - works, waited=0 if works and counts or not watched else s.waited + 1)
        if s.waited < TIMEOUT:
            yield 'time passes', True, s
        elif works:
            raise Violation('attempt %d is ended while its host is %s and makes progress' % (s.token, s.phase))
        else:
            yield 'no progress for the timeout; Assign %d' % (s.token + 1), True, self.assign(s)

    def done(self, s: State) -> bool:
        return s.completed

    def judged(self, s: State, check: str) -> bool:
        return True
