"""Job settings from a file and from the environment. A setting applies unless the program overrides it
(docs/reference/configuration.md)."""

from __future__ import annotations

import os
from collections.abc import Iterable
from typing import Any, NamedTuple

from holdfast.errors import JobProgramError

from .configfile import Entry, File, Ignored
from .configkeys import BY_SPELLING, BY_VARIABLE, PREFIX, did_you_mean, flink, flink_variable, is_no_key


class Loaded(NamedTuple):
    """The configured job settings by key, and the notes to log about them."""

    values: dict[str, Any]
    notes: list[str]


def load() -> Loaded:
    """Reads and validates the file that HOLDFAST_CONFIG names, and then the environment variables, which override the file.
    Raises JobProgramError for any problem, because a misspelled key would let a job run with other settings than its owner
    expects."""
    found, notes, problems = Loaded({}, []), [], []
    if name := os.environ.get("HOLDFAST_CONFIG"):
        file = File(name)
        problems += file.problems
        if file.empty:
            notes.append(f"{name}: the file is empty, so the defaults apply")
        notes += _ignored(name, file.ignored)
        _layer(file.entries, found, problems)
    entries, ignored, strangers = _environment()
    notes += _ignored("environment", ignored) + strangers  # the process's owner may know nothing about the cluster
    _layer(entries, found, problems)
    longest, first = (f"restart-strategy.exponential-delay.{name}-backoff" for name in ("max", "initial"))
    if found.values.get(longest, 60_000) < found.values.get(first, 1000):
        problems.append(f"{longest} is less than {first}")
    if problems:
        many = f"{len(problems)} problems in the configuration\n  " if len(problems) > 1 else ""
        raise JobProgramError(many + "\n  ".join(problems))
    return Loaded(found.values, notes + found.notes + _idle(found.values))


def _environment() -> tuple[list[Entry], list[Ignored], list[str]]:
    """Sorts environment variables into job keys, Flink keys without effect, and unknown names that look like keys."""
    entries, ignored, strangers = [], [], []
    for name, text in sorted(os.environ.items()):
        if not name.startswith(PREFIX) or not text or is_no_key(name):
            continue
        if spelled := BY_VARIABLE.get(name):
            if BY_SPELLING[spelled].for_jobs:
                entries.append(Entry(BY_SPELLING[spelled], spelled, text, name))
            continue
        known = flink(key, text) if (key := flink_variable(name)) else None
        if known and not known.problem:
            ignored.append(Ignored(name, known.advice))
        else:
            why = known.problem if known else "there is no such key" + did_you_mean(name, BY_VARIABLE)
            strangers.append(f"{name}: {why}")
    return entries, ignored, strangers


def _layer(entries: list[Entry], found: Loaded, problems: list[str]) -> None:
    """Applies the values from one configuration source over the existing ones. It is an error if an old and a new name of a key
    have different values.
    """
    here: dict[str, Entry] = {}
    for entry in entries:
        key, place = entry.key, entry.place if entry.place.startswith(PREFIX) else f"{entry.place}: {entry.spelled}"
        try:
            value, note = key.read(entry.text)
        except ValueError as error:
            problems.append(f"{place}: {f'it is not a {key.type} that fits' if key.secret else error}")
            continue
        if note:
            found.notes.append(f"{place}: {note}")
        if (first := here.setdefault(key.name, entry)) is not entry and found.values.get(key.name, value) != value:
            values = "" if key.secret else f', "{entry.text}" and "{first.text}"'
            problems.append(f"{place}: it means the same as {first.spelled}, and the values differ{values}; keep one of them")
        elif key.for_jobs:
            found.values[key.name] = value


def _ignored(place: str, keys: Iterable[Ignored]) -> list[str]:
    """Returns one log line for each group of Flink keys with the same advice."""
    by_advice: dict[str, list[str]] = {}
    for key in keys:
        by_advice.setdefault(key.advice, []).append(key.name)
    return [
        f"{place}: of Flink, without effect here: {', '.join(names)}: "
        + (advice or f"delete {'it' if len(names) == 1 else 'them'}, or leave {'it' if len(names) == 1 else 'them'}")
        for advice, names in by_advice.items()
    ]


def _idle(values: dict[str, Any]) -> list[str]:
    """Returns notes about options that belong to a restart strategy other than the chosen one."""
    chosen = values.get("restart-strategy.type")
    options = [name for name in values if name.startswith("restart-strategy.") and name.count(".") > 1]
    return [
        f"{name} has no effect: restart-strategy.type is {chosen}"
        for name in options if chosen and name.split(".")[1] != chosen
    ]
