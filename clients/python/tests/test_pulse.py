"""The pulse by which `holdfast run` tells a blocked process from one that cannot reach the cluster."""

import os
import time
from pathlib import Path

import pytest

from holdfast.engine.probe import pulse


def test_pulse_beats_until_it_is_closed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    file = tmp_path / "pulse"
    monkeypatch.setenv("_HOLDFAST_PULSE_FILE", str(file))
    monkeypatch.setattr(pulse, "EVERY", 0.01)
    beating = pulse.Pulse()
    try:
        os.utime(file, (0, 0))
        deadline = time.monotonic() + 60
        while file.stat().st_mtime == 0:
            assert time.monotonic() < deadline, "the pulse does not beat again"
            time.sleep(0.01)
    finally:
        beating.close()
    assert not file.exists()


@pytest.mark.parametrize("name", ["", "missing/pulse"])
def test_a_program_runs_without_its_pulse(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("_HOLDFAST_PULSE_FILE", name)
    pulse.Pulse().close()
    assert not list(tmp_path.iterdir())
