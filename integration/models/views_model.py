#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state models of independent views (rules Q80 to Q85 and Q141 of internal/sql/DESIGN.md).

The exit code is 0 if every configuration holds and every mutation is caught. --help lists the options.
"""
import sys
from typing import Optional, Union

sys.dont_write_bytecode = True

from runner import Runner
from views_builds import Builds
from views_tables import Tables

CONFIGS = {
    'replay': 'a view is built twice from a stored table, while rows change and the job restarts',
    'copy': 'the same with a second copy of the table',
    'part': "the same with a further part of the table's columns, which is stored beside the others",
    'script': 'one of two views of a script is replaced, or meets a failing row',
    'independent': 'one of two independent views is also locked, refused by its table, or refreshed',
    'three_events': 'the same with three such events instead of two',
}

MUTATIONS = {
    'same_id': ('replay', 'Q80: a new build finds the state of an earlier one'),
    'passes_all': ('replay', 'Q81: changes beyond the cursor are passed on'),
    'passes_none': ('replay', 'Q81: no change is passed on during the replay'),
    'forgets_cursor': ('replay', 'Q81: the cursor is not state'),
    'no_hold': ('replay', 'Q81: a replay does not hold its readers'),
    'first_snapshot': ('copy', "Q82: the hold ends at the copy's first snapshot"),
    'forgets_snapshot': ('copy', 'Q82: the position of the last snapshot is not state'),
    'passes_partial': ('part', 'Q141: a reader gets a row that lacks one of its parts'),
    'ignores_old_part': ('part', 'Q141: only the changes of the new part reach its readers'),
    'new_holds_all': ('script', 'Q83: a new build holds the other views'),
    'script_apart': ('script', 'Q83: the views of a script do not hold each other'),
    'joins_held': ('script', 'Q83: a first release passes while the other views of its script are held'),
    'ends_early': ('script', 'Q83: a build ends when its successor is planned'),
    'never_ends': ('script', 'Q83: a replaced build keeps releasing'),
    'common_hold': ('independent', 'Q83: a failing row holds all independent views'),
    'waits_for_lock': ('independent', 'Q84: the commit waits for a locked table'),
    'common_position': ('independent', 'Q84: the position of a view that is set aside advances'),
    'overtakes': ('independent', 'Q84: a release overtakes the backlog'),
    'lazy_backlog': ('independent', "Q84: the backlog is written only with the view's next changes"),
    'trusts_backlog': ('independent', 'Q84: tokens are not checked when the backlog is written'),
    'writes_lost': ('independent', 'Q84: a build continues after its table has refused a release'),
    'no_repair': ('independent', 'Q85: a lost build is not replaced'),
    'no_wait': ('independent', 'Q85: a first release does not wait for its position'),
    'position_first': ('independent', 'Q85: the leader reads the position before the token'),
    'trusts_first': ('independent', 'Q85: a first release ignores the token that the leader has read'),
}


def make(config: str, mutation: Optional[str]) -> Union[Tables, Builds]:
    return (Tables if config in ('replay', 'copy', 'part') else Builds)(config, mutation)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, CONFIGS, MUTATIONS, (), {'three_events': None}, make).main())
