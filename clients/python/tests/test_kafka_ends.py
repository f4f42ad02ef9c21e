"""How a Kafka reader notices new partitions (rule U7)."""

from concurrent.futures import Future
from types import SimpleNamespace

import pytest

from holdfast.connectors.kafka.ends import Ends


@pytest.mark.parametrize(("partitions", "grown"), [(2, False), (3, True)])
def test_a_partition_in_the_first_answer_is_noticed(partitions, grown):
    answer = Future()
    ends = Ends(SimpleNamespace(listed=lambda *_, **__: {}, describe=lambda *_: {"in": answer}))
    ends.recent()
    ends.ask([("in", 1), ("in", 0)])
    answer.set_result(SimpleNamespace(partitions=range(partitions)))
    assert ends.grown() == grown
    assert not ends.grown()
