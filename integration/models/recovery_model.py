#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of the recovery from a lost majority (rules D1 to D5 of raftstore/DESIGN.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Iterator, NamedTuple, Optional

sys.dont_write_bytecode = True

from runner import Runner
from search import Violation, put

# An entry of the log is also a token. The old cluster has at most ENTRIES, and the new one begins STEP above the survivor's last.
ENTRIES, STEP, CRASHES = 2, 10, 2

CONFIGS = {
    'connected': 'old nodes can reach the survivor and the storage',
    'no_storage': 'old nodes can reach only the survivor',
    'no_survivor': 'old nodes can reach only the storage',
    'isolated': 'old nodes can reach neither',
}

MUTATIONS = {
    'ignores_majority': ('connected', 'D1: a node recovers although a majority answers'),
    'applied_only': ('connected', 'D2: the state is what the survivor has applied'),
    'no_step': ('isolated', 'D2: the new log continues at the next index'),
    'deletes_first': ('connected', 'D3: the old log is deleted before the seed is written'),
    'identity_first': ('connected', 'D3: the identity is replaced before the seed is written'),
    'not_recorded': ('connected', 'D3: the confirmation is kept only in memory'),
    'same_cluster_id': ('no_storage', 'D3: the new cluster keeps the old id'),
    'no_greeting': ('no_storage', 'D4: a restarted node serves before it greets the voters'),
    'forgets_notice': ('no_storage', 'D4: a node that was turned away does not record that'),
    'no_look_at_start': ('no_survivor', 'D5: a restarted node serves before it looks for a notice'),
    'no_later_look': ('no_survivor', 'D5: a running node never looks for a notice'),
}

DOWN, STARTING, SERVING = 'down', 'starting', 'serving'


class Old(NamedTuple):
    """One of the two other voters."""
    process: str = SERVING
    replaced_by: bool = False  # in node.json
    told: bool = False  # a record for the invariants, which the node cannot read


class Disk(NamedTuple):
    """The survivor's data directory."""
    log: Optional[int] = 0  # the last index, or None once it is deleted
    confirmed: bool = False
    seed: Optional[int] = None
    new_identity: bool = False


class State(NamedTuple):
    old: tuple[Old, Old] = (Old(), Old())
    committed: int = 0  # by the old cluster
    disk: Disk = Disk()
    runs: bool = True
    applied: int = 0
    recovering: bool = False  # in the survivor's memory
    promised: Optional[int] = None  # the end of the log that the user has confirmed
    first_token: Optional[int] = None  # of the new cluster, once it serves
    notice: bool = False
    crashes: int = 0


Step = tuple[str, bool, State]


class Recovery:
    checks = ('settled',)
    stuck = {'settled': 'a confirmed recovery never ends, or an old node that could know keeps running'}

    def __init__(self, config: str, mutation: Optional[str]) -> None:
        self.mutation = mutation
        self.reach_survivor = config in ('connected', 'no_storage')
        self.reach_storage = config in ('connected', 'no_survivor')

    def initial(self) -> State:
        return State()

    def succ(self, s: State) -> Iterator[Step]:
        yield from self.old_cluster(s)
        yield from self.survivor(s)
        for index in range(2):
            yield from self.old_node(s, index)

    def turns_away(self, s: State) -> bool:
        """Reports whether a greeting of an old node gets answer 12."""
        return self.reach_survivor and s.runs and s.recovering and self.mutation != 'same_cluster_id'

    def old_cluster(self, s: State) -> Iterator[Step]:
        serving = sum(node.process == SERVING for node in s.old)
        is_member = s.runs and (not s.recovering or self.mutation == 'same_cluster_id')
        if s.committed < ENTRIES and serving == 2:
            if s.first_token == s.committed + 1:
                raise Violation('both clusters issue the same token')
            yield 'the other two commit an entry', False, s._replace(committed=s.committed + 1)
        if s.committed < ENTRIES and serving > 0 and is_member:
            if s.promised is not None:
                raise Violation('the survivor accepts an entry of the old cluster after the confirmation')
            last = s.committed + 1
            yield 'the survivor helps to commit an entry', False, s._replace(committed=last, disk=s.disk._replace(log=last))
        if serving > 0 and is_member and s.promised is None and s.applied != s.disk.log:
            yield 'the survivor learns of the commit', False, s._replace(applied=s.disk.log)

    def survivor(self, s: State) -> Iterator[Step]:
        if not s.runs:
            yield 'the survivor starts', True, s._replace(runs=True, recovering=s.disk.confirmed)
            return
        if s.crashes < CRASHES:
            yield 'the survivor crashes', False, s._replace(runs=False, applied=0, recovering=False, crashes=s.crashes + 1)
        if s.promised is None:
            yield from self.confirm(s)
        elif s.recovering:
            yield from self.recover(s)

    def confirm(self, s: State) -> Iterator[Step]:
        has_majority = self.reach_survivor and any(node.process != DOWN for node in s.old)
        if has_majority and self.mutation != 'ignores_majority':
            return
        if has_majority:
            raise Violation('a cluster that works is replaced')
        disk = s.disk._replace(confirmed=self.mutation != 'not_recorded')
        yield 'the user confirms', False, s._replace(disk=disk, recovering=True, promised=s.disk.log)

    def recover(self, s: State) -> Iterator[Step]:
        disk = s.disk
        if not disk.new_identity and disk.log is not None:
            seed = s.applied if self.mutation == 'applied_only' else disk.log
            yield 'the seed is written', True, s._replace(disk=disk._replace(seed=seed))
        if disk.seed is not None or self.mutation == 'identity_first':
            yield 'the identity is replaced', True, s._replace(disk=disk._replace(new_identity=True))
        if disk.new_identity or self.mutation == 'deletes_first':
            yield 'the old log is deleted', True, s._replace(disk=disk._replace(log=None))
        if not disk.new_identity or disk.log is not None:
            return
        if disk.seed != s.promised:
            raise Violation('the new cluster lacks entries that the survivor had')
        first_token = disk.seed + (1 if self.mutation == 'no_step' else STEP)
        if first_token <= s.committed:
            raise Violation('both clusters issue the same token')
        yield 'the new cluster serves', True, s._replace(first_token=first_token)
        yield 'the notice is written', True, s._replace(notice=True)

    def old_node(self, s: State, index: int) -> Iterator[Step]:
        node = s.old[index]

        def becomes(changed: Old) -> State:
            return s._replace(old=put(s.old, index, changed))

        if node.process == DOWN:
            if not node.replaced_by:
                yield f'node {index} starts', False, becomes(node._replace(process=STARTING))
            return
        yield f'node {index} is lost', False, becomes(node._replace(process=DOWN))
        starting = node.process == STARTING
        is_turned_away, finds_notice = self.turns_away(s), self.reach_storage and s.notice
        greets = not (starting and self.mutation == 'no_greeting')
        looks = self.mutation != ('no_look_at_start' if starting else 'no_later_look')
        if is_turned_away and greets or finds_notice and looks:
            retired = Old(DOWN, replaced_by=self.mutation != 'forgets_notice', told=True)
            yield f'node {index} learns that it was replaced', True, becomes(retired)
        elif starting:
            if node.told or is_turned_away or finds_notice:
                raise Violation('an old node serves although it could know of the recovery')
            yield f'node {index} serves', True, becomes(node._replace(process=SERVING))

    def settled(self, s: State) -> bool:
        may_run = not self.reach_survivor and not self.reach_storage
        return s.first_token is not None and (may_run or all(node.process == DOWN for node in s.old))

    def judged(self, s: State, check: str) -> bool:
        return s.promised is not None


if __name__ == '__main__':
    sys.exit(Runner(__doc__, CONFIGS, MUTATIONS, (), {}, Recovery).main())
