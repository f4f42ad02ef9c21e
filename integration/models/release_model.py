#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of releases: how a new version of a program takes over its job.

  python3 release_model.py                  the small configurations and all mutations
  python3 release_model.py --full           all of them
  python3 release_model.py --config three   one configuration
  python3 release_model.py --mutation NAME  break a rule, print the shortest trace that shows it
  python3 release_model.py --list           configurations and mutations

The exit code is 0 if every configuration holds and every mutation is caught, 1 if not. The search is breadth-first, so
the first trace found is a shortest one. README.md has the rules; numbers such as R4 are theirs. Standard library only.
"""
import sys

sys.dont_write_bytecode = True

from release_log import Log
from release_mutations import MUTATIONS
from release_state import Base
from release_work import Work
from runner import Runner


class Model(Log, Work, Base):
    """The whole."""


BOUNDS = dict(
    pods=(1, 2),       # releases of the processes, the first is running
    releases={},       # what is special about a release
    subtasks=1,        # each process has one
    records=2, generations=4,
    faults=1,          # deaths of processes
    commands=(),       # of persons, each once
    off=False,         # without checkpoints
    locked=False, rolling=False,
)

CONFIGS = {
    'plain': ({}, 'release 2 after release 1, one death, 4 generations, 2 records'),
    'deaths': (dict(faults=2, generations=5), 'the same, two deaths, 5 generations'),
    'two-processes': (dict(pods=(1, 1, 2, 2), subtasks=2), 'the same as plain, two subtasks in two processes'),
    'three': (dict(pods=(1, 2, 3), records=0), 'releases 2 and 3 come at any time, no records'),
    'three-records': (dict(pods=(1, 2, 3), records=1), 'the same, 1 record'),
    'dies': (dict(releases={2: 'dies'}), 'release 2 never gets to its stream'),
    'hangs': (dict(releases={1: 'hangs later'}, faults=0), 'release 1 never returns from its second record'),
    'fails': (dict(releases={2: 'fails'}), 'release 2 fails at its first record'),
    'trial-hangs': (dict(releases={2: 'hangs'}), 'release 2 never returns from its first record'),
    'failed-once': (dict(releases={2: 'failed once'}), 'release 2 fails, and then does not'),
    'off': (dict(off=True), 'without checkpoints'),
    'off-hangs': (dict(off=True, releases={1: 'hangs later'}, faults=0), 'the same, release 1 never returns from its second record'),
    'no-topic': (dict(releases={1: 'no topic'}), 'the sink of release 1 has a topic that does not exist'),
    'topic-deleted': (dict(commands=('delete topic',)), 'the topic of release 1 is deleted at any time'),
    'at-least-once': (dict(releases={2: 'at least once'}), 'the sink of release 2 is no longer exactly-once'),
    'back': (dict(commands=('back to then',)), 'a person goes back to the state that was taken over'),
    'rollback': (dict(commands=('rollback',)), 'a person goes back with the state as it is'),
    'wider-type': (dict(releases={2: 'wider type'}, commands=('rollback',)), 'release 2 has a wider type of state'),
    'stop': (dict(commands=('stop',)), 'holdfast stop at any time'),
    'cancel': (dict(commands=('cancel',)), 'holdfast cancel at any time'),
    'locked': (dict(locked=True), 'the job is locked'),
    'laptop': (dict(releases={2: 'laptop'}), 'release 2 is tried on a machine that has a context of this cluster'),
    'rolling': (dict(pods=(1, 1, 2, 2), subtasks=2, faults=0, rolling=True), 'a rolling deployment, two processes of each release'),
}

# What takes more than a few seconds: only with --full.
FULL = dict.fromkeys(['deaths', 'two-processes', 'three-records', 'rollback'])


def make(name, mut=None):
    return Model(dict(BOUNDS, **CONFIGS[name][0]), mut)


def main():
    return Runner(__doc__, {k: v[1] for k, v in CONFIGS.items()}, MUTATIONS, set(), FULL, make).main()


if __name__ == '__main__':
    sys.exit(main())
