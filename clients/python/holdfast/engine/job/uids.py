"""Operators that have state but no explicit uid. If several functions have the same name, their order in the program decides
which state each function gets."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.errors import JobProgramError

log = logging.getLogger("holdfast")

GONE = (job.JOB_STATUS_CANCELED, job.JOB_STATUS_FAILED)  # a job that has FINISHED continues with its state


def _with_state(spec: job.JobSpec) -> set[str]:
    return {one.uid for one in spec.operators if one.states or one.operator_states or one.HasField("built_in")}


def numbered(nodes: Iterable[Any], spec: job.JobSpec) -> list[str]:
    """Returns the uids of stateful operators that are distinguished only by their order."""
    groups: dict[str, list[str]] = {}
    for node in nodes:
        if node.named_after and node.uid in _with_state(spec):
            groups.setdefault(node.named_after, []).append(node.uid)
    return [uid for group in groups.values() if len(group) > 1 for uid in group]


def judge(uids: list[str], found: job.JobDescription | None) -> None:
    """Rejects uids that depend on the order of operators, if the job is new. A job that already has state under such uids only
    gets a warning, because the job needs the same uids to keep that state.
    """
    written = ", ".join(f'uid="{uid}"' for uid in uids)
    why = "several operators with state have no explicit uid, so only their order in the program identifies their state"
    has = _with_state(found.spec) if found is not None and found.summary.status not in GONE else set()
    if set(uids) <= has:
        log.warning(
            "%s: before that order changes, write their current uids into the program, in the same order: %s", why, written
        )
        return
    has_now = "; the job has the state of uid={}, which belongs to the operator that had it"
    kept = "".join(has_now.format(f'"{uid}"') for uid in uids if uid in has)
    raise JobProgramError(f"{why}; give each its own, for example {written}{kept}")


def renamed(nodes: Iterable[Any], spec: job.JobSpec, missing: str) -> str:
    """Returns advice for a job that has the state of an operator which the program now names differently. The uid comes from a
    function's name, which has changed or is shared with another function."""
    own = _with_state(spec)
    unnamed = [node.uid for node in nodes if node.named_after and node.uid in own]
    if not missing or missing in own or not unnamed:
        return ""
    which = " or ".join(map(repr, unnamed))
    return f'. The uid of {which} is made of the name of its function: if that is the operator, write uid="{missing}" there'
