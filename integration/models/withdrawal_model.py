#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of withdrawals, with checkpoints, early cuts and rescales.

  python3 withdrawal_model.py                  all configurations and all mutations
  python3 withdrawal_model.py --config window  one configuration
  python3 withdrawal_model.py --mutation NAME  break a rule, print the shortest trace that shows it
  python3 withdrawal_model.py --list           configurations and mutations

The exit code is 0 if every configuration holds and every mutation is caught, 1 if not. README.md has the rules; numbers
such as U2 are theirs. Standard library only.
"""
import sys

sys.dont_write_bytecode = True

from runner import Runner
from withdrawal_receivers import Sink, Window

# A script has the key that a map gives each version of the result, or None where a filter drops the version.
CONFIGS = {
    'window': (Window, dict(script=(0, 0, None), subtasks=(1,)), 'two paths into one window; one restart'),
    'rescale': (Window, dict(script=(1, 0), subtasks=(1, 2), paths=1), 'the key changes, and the window gets a second subtask'),
    'shrink': (Window, dict(script=(1, 0), subtasks=(2, 1), paths=1), 'the key changes, and the window loses a subtask'),
    'sink': (Sink, dict(script=(0, 0, 1)), 'two paths into an upsert table; one restart'),
    'sink-empty': (Sink, dict(script=(0, None)), 'the last version has no row'),
}

MUTATIONS = {
    'one_path': ('window', 'U2: a withdrawal takes only one of the paths'),
    'any_version': ('rescale', 'U2: a withdrawal also removes later versions'),
    'in_flight_by_index': ('rescale', 'U2: after a rescale, a withdrawal in flight goes to one subtask'),
    'index_lost': ('window', 'U3: the keys of an origin are not looked up again after a restart'),
    'folded_by_one_path': ('window', 'U3: inputs are folded in once data time has come on one path'),
    'folded_before_removal': ('window', 'U3: data time overtakes a pending removal'),
    'deleted_at_early_cut': ('sink', 'U4: a row is deleted at a checkpoint with records in flight'),
    'last_arrival_wins': ('sink', 'U4: an older version overwrites a newer one'),
}


def make(config, mutation):
    model, bounds, _ = CONFIGS[config]
    return model(mutation=mutation, **bounds)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[2] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
