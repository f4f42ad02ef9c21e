"""An operator that another program runs, as the job's own program sees it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from holdfast._proto import job_pb2 as job
from holdfast.descriptors import StateDescriptor
from holdfast.engine.edgecodec.abroad import Abroad, settled
from holdfast.engine.statecodec.codec import SCALARS
from holdfast.errors import JobProgramError

from .graph import KEYED, Graph, Input, Node
from .operators import timer_states

TYPES = {codec.name: type_ for type_, codec in SCALARS.items()}


def leave(
    env: Graph, inputs: Iterable[Input], uid: str, takes: Any, gives: Any, states: Iterable[StateDescriptor], key_type: Any,
    timers: bool,
) -> tuple[Node, Input]:
    """Adds the operator. Returns the operator and the input for the downstream operator."""
    there, back = Abroad(uid, takes), Abroad(uid, gives)
    types = job.Elsewhere(input_type=there.name, output_type=back.name)
    spec = job.Operator(elsewhere=types, states=[*(state.proto() for state in states), *(timer_states() if timers else ())])
    node = Node(uid, f"Elsewhere: {uid}", elsewhere=spec)
    given = [replace(part, crossing=Abroad(part.node.uid, takes)) for part in inputs]
    env.add(node).read(_keyed(uid, part, key_type) if part.partitioning in KEYED else part for part in given)
    return node, Input(node, crossing=back)


def _keyed(uid: str, given: Input, key_type: Any) -> Input:
    """Converts keys to a form that the other program can read."""
    type_ = key_type or TYPES.get(given.key_type)
    if type_ is None:
        what = "which needs the type of the keys: pass key_type=, such as key_type=str"
        raise JobProgramError(f"operator {uid!r} runs in another program, {what}")
    selector: Any = given.selector
    return replace(given, selector=settled(selector, type_), key_class=None, key_type=SCALARS[type_].name)
