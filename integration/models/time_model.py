#!/usr/bin/env python3
# Licensed under the Apache License, Version 2.0; see LICENSE.
"""Explicit-state model of event time: the watermark, data time, revisions and tables.

  python3 time_model.py                  all configurations and all mutations
  python3 time_model.py --config pause   one configuration
  python3 time_model.py --mutation NAME  break a rule, print the shortest trace that shows it
  python3 time_model.py --list           configurations and mutations

The exit code is 0 if every configuration holds and every mutation is caught, 1 if not. README.md has the rules; numbers
such as T3 are theirs. Standard library only.
"""
import sys

sys.dont_write_bytecode = True

from runner import Runner
from time_ends import Drains, JoinRuns, Listings, Marker, Runs
from time_idleness import Idleness
from time_jump import Jump
from time_table import Table
from time_timers import Timeouts
from time_windows import Windows

CONFIGS = {
    'pause': (Windows, dict(splits=((0, 0, 1, 2),)), 'one split, whose producer pauses at any time; one restart'),
    'two-splits': (Windows, dict(splits=((0, 1, 1), (0, 2))), 'two splits of one source; one restart'),
    'two-sources': (Windows, dict(splits=((0, 2), (0, 0, 1)), sources=(0, 1), quiet=False),
                    'two sources of which one is backfilled, and the clock moves nothing'),
    'yesterday': (Windows, dict(splits=((0,), (2,)), quiet=False, restarts=0), 'one split ends long before the other'),
    'future': (Windows, dict(splits=((0, 9, 1, 1),), restarts=0), 'one record is ahead of the clock'),
    'limit': (Windows, dict(splits=((0, 1, 1), (0, 2)), limit=1), 'the state has room for one closed window'),
    'late-output': (Windows, dict(splits=((0, 0, 1, 2),), late_output=True), 'the window has a late output'),
    'table': (Table, {}, 'a table join before a window, with a backlog on both sides at any restart'),
    'idleness': (Idleness, {}, 'a source with timers falls silent and delivers again'),
    'timeouts': (Timeouts, {}, 'each record of a key moves its timer, and the watermark lags; one restart'),
    'jump': (Jump, {}, 'a backfill pauses for a minute at any time, and its state may near a limit; one restart'),
    'empty-split': (Windows, dict(splits=((0, 1), (0,)), empty=True), 'a split is idle before its first record; one restart'),
    'listings': (Listings, {}, 'a watched directory whose files overlap in time; one restart'),
    'runs': (Runs, {}, 'a bounded job that upserts counts runs three times'),
    'drains': (Drains, {}, 'a job with two senders is drained, and runs again'),
    'join-runs': (JoinRuns, {}, 'a bounded job with an as-of join into files runs three times'),
    'marker': (Marker, {}, 'a join holds rows before a file sink that writes _SUCCESS'),
}

MUTATIONS = {
    'clock_moves_data': ('pause', 'T2: data time follows the watermark'),
    'idle_not_holding': ('two-splits', 'T2: an idle split that had records does not hold data time'),
    'future_counts': ('future', 'T2: a timestamp ahead of the clock moves data time'),
    'data_not_restored': ('limit', 'T2: a checkpoint does not have data time'),
    'dropped_by_watermark': ('pause', 'T3: content is dropped when the watermark passes'),
    'revision_forgotten': ('pause', 'T3: content is dropped before its pending revision is emitted'),
    'dropped_unnoticed': ('limit', 'T4: content is dropped at a limit, and data time stays'),
    'revision_added': ('pause', 'T5: a later window adds revisions up'),
    'never_settles': ('yesterday', 'T6: time stays at the slowest split'),
    'jumps_to_other_source': ('two-sources', 'T6: time moves to the newest split of any source'),
    'first_start_only': ('table', 'T7: values wait for the table only while the watermark is at its beginning'),
    'loading_holds_nothing': ('table', 'T7: time moves while values wait for the table'),
    'cut_ahead_of_waiting': ('table', 'T7: a cut has a newer time although values still wait for the table'),
    'table_moves_time': ('table', 'T7: a table that is read moves time while the stream is idle'),
    'no_wake_under_way': ('idleness', 'T8: no output ends a silence while a watermark is under way'),
    'outdated_idleness': ('idleness', 'T8: a watermark is forwarded as idle although records have overtaken it'),
    'timers_wake': ('idleness', 'T8: the output of timers ends a silence'),
    'record_overtakes': ('timeouts', 'T9: a record reaches the function before an earlier timer has fired'),
    'waits_for_same_time': ('timeouts', 'T9: a record waits for a timer of its own time'),
    'released_all_at_once': ('timeouts', 'T9: released records do not wait for the timers that earlier ones set'),
    'never_jumps': ('jump', 'T10: the last window waits for newer records'),
    'limit_follows_jump': ('jump', 'T10: near a limit, data time moves up to the jump'),
    'jump_not_restored': ('jump', 'T10: a checkpoint does not have the jump'),
    'jump_stored_as_watermark': ('jump', 'T10: a checkpoint has the jump as its watermark'),
    'unheard_not_holding': ('empty-split', 'U7: a split that has had no record does not hold data time'),
    'moves_within_listing': ('listings', 'U7: time moves while the files of a listing are read'),
    'listing_not_restored': ('listings', 'U7: a restart forgets the newest time of a listing that is partly read'),
    'end_moves_data': ('runs', 'U8: the end of the input gives up all windows, and the next run starts time again'),
    'data_time_forgotten': ('runs', 'U8: the next run does not know which windows are gone'),
    'kept_windows_open': ('runs', 'U8: the watermark of the next run starts at data time, before windows that have fired'),
    'late_output_by_watermark': ('late-output', 'U9: a late output gets what only the watermark has passed'),
    'marker_by_watermark': ('marker', 'U9: the watermark completes a partition of files'),
    'marker_ignores_join': ('marker', 'U9: a partition is completed while a join holds one of its rows'),
    'end_drops_rows': ('join-runs', 'U10: the end of the input discards all rows but the newest'),
    'drained_not_holding': ('drains', 'U11: a sender moves data time after a slower one was drained'),
    'ended_not_holding': ('join-runs', 'U10: the table moves data time after the stream has ended'),
}


def make(config, mutation):
    model, bounds, _ = CONFIGS[config]
    return model(mutation=mutation, **bounds)


if __name__ == '__main__':
    sys.exit(Runner(__doc__, {name: c[2] for name, c in CONFIGS.items()}, MUTATIONS, (), {}, make).main())
