"""Each planted bug replaces something that is there."""

import subprocess
import sys

import planted

CODE = f"""
import os, sys; sys.path[:0] = {sys.path!r}
import planted
from holdfast.engine.slot import attempt
from holdfast.engine.slot import checkpoint
from holdfast.engine.reading import poller
from holdfast.engine.transport import session
from holdfast.engine.slot import slot
from holdfast.engine.transport import sendwindow as window
from holdfast.engine.state import workingcopy
modules = attempt, checkpoint, poller, session, slot, window, workingcopy
classes = [c for m in modules for c in vars(m).values() if isinstance(c, type) and c.__module__ == m.__name__]

def state(): return {{(c.__name__, n): getattr(c, n) for c in classes for n in dir(c)}}

before = state()
for bug in planted.BUGS:
    if not (child := os.fork()):
        planted.plant(bug)
        after = state()
        replaced = [name for name in before if after[name] != before[name]]
        added = after.keys() - before.keys() - {{("Stream", "notify")}}
        if added or not replaced:
            print(bug, "adds", added, "and replaces", replaced, flush=True)
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0, bug
"""


def test_bugs_are_planted():
    ended = subprocess.run([sys.executable, "-c", CODE], capture_output=True, text=True)
    assert (ended.returncode, ended.stdout, len(planted.BUGS)) == (0, "", 12), ended.stderr
