"""Another release of a program takes over its job, and the one before it stands by."""

import logging
import os
import pathlib
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request

import pytest
from host import DEADLINE

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast.engine.probe import readiness

CLIENT = pathlib.Path(__file__).resolve().parent.parent
PROGRAM = """
import helper
from holdfast.engine.job.release import program_release
def double(n):
    return n * {factor}
print(program_release())
"""


def printed(*command, **options):
    environment = os.environ | {"PYTHONPATH": str(CLIENT), "PYTHONDONTWRITEBYTECODE": "1"}
    return subprocess.run([sys.executable, *command], env=environment, check=True, capture_output=True, text=True, **options).stdout.strip()


def test_a_release_is_the_program_and_what_it_imports(tmp_path):
    script, helper = tmp_path / "job.py", tmp_path / "helper.py"

    def release(factor=2, text="x = 1"):
        script.write_text(PROGRAM.format(factor=factor))
        helper.write_text(text)
        return printed("job.py", cwd=tmp_path)

    first = release()
    assert first.startswith("sha256:") and len(first) == 19
    assert release() == first
    assert len({first, release(factor=3), release(text="x = 2")}) == 3


@pytest.mark.parametrize("how", ["-c", "-"])
def test_a_program_without_a_file_has_a_release(tmp_path, how):
    (tmp_path / "helper.py").touch()

    def release(factor):
        text = PROGRAM.format(factor=factor) + "{'b', 'a'} == {'a', 'b', 'c'}\nprint(0) if 1 in {1, 2, 'x', 'y'} else 0\n"
        return printed(*(["-c", text] if how == "-c" else ["-"]), cwd=tmp_path, input=text).split()[0]

    assert release(2) == release(2)
    assert release(2) != release(3)


def test_an_installed_program_counts_as_its_own(tmp_path):
    """Its package is beside all others; only that of the caller of execute is part of the release."""
    packages = tmp_path / "packages"
    for package in ("app", "library"):
        (packages / package).mkdir(parents=True)
    (packages / "app/__init__.py").write_text("import library\nfrom holdfast.engine.job import release\ndef main():\n    print(release.program_release())\n")
    start = f"import site, sys; site.getsitepackages = lambda: [{str(packages)!r}]; sys.path.insert(0, {str(packages)!r}); import app; app.main()"

    def release(app, library):
        (packages / "app/jobs.py").write_text(app)
        (packages / "library/__init__.py").write_text(library)
        return printed("-c", "import sys; sys.path.insert(0, %r); import app.jobs; " % str(packages) + start)

    first = release("x = 1", "y = 1")
    assert release("x = 1", "y = 2") == first
    assert release("x = 2", "y = 1") != first


def test_notebooks_are_their_cells(monkeypatch):
    main = type(sys)("__main__")
    main.In, main.get_ipython = ["", "x = 1", "env.execute()"], None
    monkeypatch.setitem(sys.modules, "__main__", main)
    first = hf.engine.job.release.program_release()
    main.In.append("env.execute()")
    assert hf.engine.job.release.program_release() == first
    main.In.append("x = 2")
    assert hf.engine.job.release.program_release() != first


def environment_of(host):
    env = hf.StreamExecutionEnvironment(host.address)
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": "127.0.0.1:1", "group.id": "g"})).print()
    return env


def test_a_program_stands_by_while_another_release_has_the_job(host, monkeypatch, tmp_path, caplog):
    ready = tmp_path / "ready"
    ready.touch()
    for name, value in dict(
        RELEASE="v1", FRESH="true", REPLACES_GENERATION="1", DROP_STATES="counter/seen, old/*", READY_FILE=str(ready),
    ).items():
        monkeypatch.setenv(f"HOLDFAST_{name}", value)
    monkeypatch.setattr("holdfast.engine.job.execution.MIN_STAND_BY", 0.5)
    host.answer = job.SubmitResponse(job_id="2" * 32, generation=2, replaces_generation=1)
    seen = []

    def play():
        first = host.stream()
        seen.append(ready.exists())  # it has only just begun
        host.refusals = [("SUPERSEDED", {})] * 2
        first.refusal = "SUPERSEDED", {}
        first.end()
        for _ in range(3):
            seen.append(host.submitted.get(timeout=60))
        until = time.monotonic() + DEADLINE
        while not ready.exists() and time.monotonic() < until:
            time.sleep(0.05)
        seen.append(ready.exists())
        host.stream().send(job_ended=dict(status=job.JOB_STATUS_FINISHED))

    player = threading.Thread(target=play)
    player.start()
    with caplog.at_level(logging.INFO, "holdfast"):
        environment_of(host).execute("words")
    player.join()
    early, first, second, third, late = seen
    assert (early, late, ready.exists()) == (False, True, False)
    assert (first.release, first.fresh, first.replaces_generation, first.dropped_states) == ("v1", True, 1, ["counter/seen", "old/*"])
    assert [(s.release, s.fresh, s.replaces_generation, s.stands_by) for s in (second, third)] == [("v1", False, 0, True)] * 2
    warnings = [r.message for r in caplog.records if r.levelno == logging.WARNING]
    assert len([w for w in warnings if w == "job words, release v1: from the test"]) == 1
    assert "takes over from generation 1: `holdfast rollback words` goes back" in caplog.text


def test_what_is_wrong_with_a_submission_is_said(host, monkeypatch):
    for name, value in dict(RELEASE="v" * 129, FRESH="ja", REPLACES_GENERATION="-1").items():
        with monkeypatch.context() as patch, pytest.raises(hf.JobProgramError, match=f"HOLDFAST_{name}"):
            patch.setenv(f"HOLDFAST_{name}", value)
            environment_of(host).execute("words")


def test_when_a_program_is_ready(monkeypatch):
    now = [0.0]
    monkeypatch.setattr(readiness.time, "monotonic", lambda: now[0])
    r = readiness.Readiness()

    def after(seconds, step=lambda: None):
        step()
        now[0] += seconds
        return r.ready()

    assert not after(3600)
    assert not after(5, r.admitted)
    assert after(5)
    assert after(0, r.began)
    assert not after(60, r.failed)
    assert not after(5, r.began)
    assert after(5)
    assert after(0, lambda: r.stands_by(False))
    assert after(0, r.admitted)
    assert not after(3600, lambda: r.stands_by(True))


def test_probes_over_http(monkeypatch):
    with __import__("socket").create_server(("127.0.0.1", 0)) as taken:
        address = "127.0.0.1:%d" % taken.getsockname()[1]
        monkeypatch.setenv("HOLDFAST_READY_ADDRESS", address)
        if sys.platform == "linux":
            with pytest.raises(hf.ExecutionError, match="HOLDFAST_READY_ADDRESS"):
                readiness.Probe(readiness.Readiness())
    r = readiness.Readiness()
    probe = readiness.Probe(r)
    try:
        with pytest.raises(urllib.error.HTTPError, match="503"):
            urllib.request.urlopen(f"http://{address}/ready", timeout=DEADLINE)
        r.stands_by(False)
        assert urllib.request.urlopen(f"http://{address}/", timeout=DEADLINE).status == 200
    finally:
        probe.close()


def test_ready_file_of_somebody_else_is_left_alone(tmp_path, monkeypatch):
    notes, link = tmp_path / "notes", tmp_path / "link"
    notes.write_text("mine")
    link.symlink_to(notes)
    for path in (notes, link):
        monkeypatch.setenv("HOLDFAST_READY_FILE", str(path))
        with pytest.raises(hf.ExecutionError, match="is not an empty file"):
            readiness.Probe(readiness.Readiness())
        assert path.read_text() == "mine"
