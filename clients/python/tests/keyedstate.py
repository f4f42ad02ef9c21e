"""Keyed state without a host, for tests: a state with its working copy, and what a node would have stored."""

from copy import deepcopy as copy_of

from holdfast.engine.slot.slot import LIMITS
from holdfast.engine.state import workingcopy
from holdfast.engine.state.workingcopy import Table, WorkingCopy
from holdfast.engine.statecodec.keys import Keys


def opened(descriptor, **options):
    """A state, what takes a key in hand, its table and its copy, without a host: every key is absent at first."""
    copy = WorkingCopy(1 << 20, False)
    table = Table(descriptor.name, 1, descriptor.table_kind(), Keys(), copy)
    copy.tables.append(table)
    table.keys.one("")

    def hand(key):
        table.load([key], [None], 0)
        table.current = table.entries[key]

    return descriptor.open(table, copy), hand, table, copy


def flushed(copy, stored, kind):
    """Lets changes leave in frames of 60 bytes, and applies them to what a node would have."""
    for changes in copy.take():
        changes.pack(LIMITS)
        while not changes.done:
            section, _ = changes.take(60, True)
            keys = workingcopy.split(section.key_lengths, section.keys)
            for op, key, operand in zip(section.ops, keys, workingcopy.split(section.value_lengths, section.values)):
                apply(stored, kind, op, key.decode(), operand)


def apply(stored, kind, op, key, operand):
    if op == workingcopy.DELETE:
        stored.pop(key, None)
    elif op == workingcopy.APPEND:
        stored[key] = stored.get(key, []) + kind.parts(operand)
    elif op == workingcopy.MAP_PUT:
        stored[key] = stored.get(key, {}) | kind.parts(operand)
    elif op == workingcopy.MAP_DELETE:
        for _, entry in workingcopy.chunks(operand, False, 1):
            stored.get(key, {}).pop(entry, None)
    else:
        (stored[key],) = kind.load(b"\x01", [len(operand)], operand)
    if key in stored and stored[key] in ([], {}):
        del stored[key]


def forget(table, stored):
    """Everything was acknowledged, and is requested again."""
    table.entries.clear()
    table.load(list(stored), copy_of(list(stored.values())), 0)
