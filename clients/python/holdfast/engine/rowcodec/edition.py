"""Says whether the process reads JSON as release 0.3.0 did. A deserializer does not know its job."""

from __future__ import annotations

import os

RELEASE_030 = "0.3.0"

_configured = os.environ.get("HOLDFAST_PIPELINE_DEFAULTS") == RELEASE_030
_jobs: dict[object, str] = {}  # the edition of each job that the process runs


def note_edition(job: object, edition: str) -> None:
    """Notes the release whose behaviour a running job has."""
    _jobs[job] = edition


def forget_edition(job: object) -> None:
    _jobs.pop(job, None)


def takes_exact_names() -> bool:
    """Reports whether only its exact name fills a field. Outside a job, the variable of pipeline.defaults decides."""
    return RELEASE_030 in _jobs.values() if _jobs else _configured
