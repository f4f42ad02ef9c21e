"""Processes that the functions of a job start."""

import subprocess
import sys
import weakref

from conftest import CLIENT

from holdfast.engine.job.latch import Latch

FORKS = """
import multiprocessing, os, signal, threading, time
from holdfast.engine.job.latch import Latch
from holdfast.engine.job.signals import Signals

stopped = Latch()
signals, fork = Signals(stopped), multiprocessing.get_context("fork")
signals.install()
for _ in range(20):  # also before the child has run a line
    child = fork.Process(target=time.sleep, args=(20,))
    child.start()
    child.terminate()
    child.join()
    assert child.exitcode == -signal.SIGTERM, child.exitcode
threading.Timer(0.1, os.kill, (os.getpid(), signal.SIGTERM)).start()
assert stopped.follower().wait(3600)
assert signals.number == signal.SIGTERM
print("noted")
"""

SPAWNS = """
import multiprocessing
import holdfast as hf

if __name__ == "__main__":
    child = multiprocessing.get_context("spawn").Process(target=print)
    child.start()
    child.join()
else:
    env = hf.StreamExecutionEnvironment("unix:nowhere")
    env.from_source(hf.KafkaSource("t", {"bootstrap.servers": "localhost:1"})).print()
    env.execute("spawned")
"""


def python(folder, text):
    (folder / "program.py").write_text(f"import sys; sys.path.insert(0, {str(CLIENT)!r})\n{text}")
    return subprocess.run([sys.executable, folder / "program.py"], capture_output=True, text=True, timeout=60)


def test_a_forked_child_ends_at_sigterm_and_the_program_only_notes_it(tmp_path):
    done = python(tmp_path, FORKS)
    assert done.stdout == "noted\n", done.stderr


def test_a_child_that_imports_the_program_does_not_join_the_job(tmp_path):
    assert 'put execute under `if __name__ == "__main__":`' in python(tmp_path, SPAWNS).stderr


def test_a_latch_forgets_the_followers_of_ended_generations():
    stopped = Latch()
    waiting = stopped.follower()
    ended = weakref.ref(stopped.follower())
    ended().set()
    newest = stopped.follower()
    assert ended() is None
    stopped.set()
    assert waiting.is_set() and newest.is_set()
