#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of sinks that commit by compare and set: databases and files.

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options, and
stateserver/connector/DESIGN.md has the rules K1, K2, ...
"""
import sys
from typing import Optional

sys.dont_write_bytecode = True

from runner import Runner
from target_state import Sink

CONFIGS = {
    'database': (3, ('packs',), 'transactions and packs'),
    'files': (3, ('files',), 'stage, decide and reveal'),
    'restore': (2, ('files', 'restore'), 'a restore from any checkpoint, beside a zombie of the old job'),
    'backup': (2, ('backup',), 'the target goes back once'),
    'away': (8, ('packs', 'away'), 'the target never answers'),
}

MUTATIONS = {
    'part_alone': ('database', "K1: one subtask's part is committed by itself"),
    'no_compare': ('database', 'K2: a commit does not compare the marker'),
    'read_once': ('database', 'K3: the marker is read only before the leader is asked'),
    'marker_rewritten': ('backup', 'K4: a marker that went back is written again'),
    'never_closed': ('restore', 'K5: the old sink id is not closed'),
    'pack_hides_units': ('database', 'K6: a marker inside a pack is not found'),
    'pack_spans_retained': ('database', 'K6: a pack extends beyond a retained checkpoint'),
    'units_counted': ('away', 'K7: the limit counts units instead of entries'),
    'letter_outside': ('database', 'K8: a dead letter is written outside its commit'),
    'reveal_first': ('files', 'K12: files are revealed before the commit record exists'),
    'marker_reveals_nothing': ('files', 'K12: reading the marker does not finish the commit'),
    'reveal_copies': ('files', 'K12: a revealed file stays staged'),
}


def make(config: str, mutation: Optional[str]) -> Sink:
    units, has, _ = CONFIGS[config]
    return Sink(mutation, units, has)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[2] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
