"""Says which operators need a Hold, and gives each implicit one the settings of its consumer."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from holdfast.engine.chain.graph import KEYED, Input, Node
from holdfast.engine.chain.resultflow import FOREVER

from .hold import Consumer, Hold


def consumer_of(node: Node, inputs: Sequence[Input]) -> Consumer | None:
    """Returns the kind of an operator that cannot take a value back and waits for final results, or None for any other."""
    if isinstance(node.function, Hold):
        return None
    if node.flow.definition is not None:
        return Consumer.COUNT_WINDOW if node.flow.definition.windows.count else None
    return Consumer.FUNCTION if node.flow.opaque or any(edge.partitioning in KEYED for edge in inputs) else None


def settle_holds(nodes: Sequence[Node], free_uid: Callable[[str], str]) -> None:
    """Completes the holds of a job, and the operators that serve its sinks."""
    for node in nodes:
        if node.holds_for_operator:
            node.uid = ""  # the consumer's uid may have changed
    for node in nodes:
        if (hold := node.flow.hold) is not None:
            node.flow.longest_wait = hold.longest_wait_ms or FOREVER
            node.max_parallelism = node.max_parallelism or _key_groups(node.inputs[0].node)
        if node.holds_for_operator:
            _follow_consumer(node, free_uid)
        elif node.serves is not None:
            node.errors = node.serves.errors
            node.parallelism = node.inputs[0].node.parallelism if hold is None else node.serves.parallelism


def _follow_consumer(hold: Node, free_uid: Callable[[str], str]) -> None:
    ((consumer, _),), (edge,) = hold.consumers, hold.inputs
    hold.uid = free_uid(f"{consumer.uid}-hold")
    hold.name = f"Final: {hold.uid}"
    hold.errors = consumer.errors  # the hold calls the consumer's key function
    hold.type = edge.tag.type if edge.tag else edge.node.type
    if edge.by_origin or consumer.starts_chain:
        hold.parallelism = edge.node.parallelism
    else:
        hold.parallelism, hold.max_parallelism = consumer.parallelism, consumer.max_parallelism


def _key_groups(node: Node) -> int:
    """Returns the max parallelism that the program has set for the nearest keyed operator at or upstream of this one, or 0.
    `final` may share a chain with that operator."""
    while node.inputs and not node.keyed():
        node = node.inputs[0].node
    return node.max_parallelism
