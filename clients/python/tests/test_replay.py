"""Copies that a replay has written (docs/internals/protocol.md, 8.8)."""

from pathlib import Path

import pytest

from holdfast._proto import job_pb2 as job
from holdfast.engine.reading.replay import repeats

CASES = Path(__file__).parents[3] / "internal/engine/replay/testdata/copies.txt"
READINGS = [
    job.Reading(id="first", starts=[job.ReadingStart(topic="in", offsets=[2, 20])]),
    job.Reading(id="seek", starts=[job.ReadingStart(topic="in", offsets=[10, -1])]),
]


@pytest.mark.parametrize("line", CASES.read_text().splitlines())
def test_copies_are_judged_as_in_go(line):
    header, want = line.split(": ")
    assert repeats(READINGS, "in", header.encode()) == (want == "dropped")
