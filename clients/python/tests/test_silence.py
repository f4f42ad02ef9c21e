"""When a stream gives up on its node."""

import pytest

from holdfast.engine.transport.silence import Silence


class Ticks:
    """Stands in for the event that a silence waits on. Each wait is a tick, and `during` runs in it."""

    def __init__(self, during):
        self.during = during
        self.count = 0

    def wait(self, seconds):
        self.count += 1
        self.during()
        return self.count == 20


def ticks_until_end(during):
    """Returns the tick at which a stream to n1 ends with a timeout of three seconds, or None."""
    ticks = Ticks(during)
    ends = []
    silence = Silence("n1:7070", lambda: ends.append(ticks.count))
    silence._closed = ticks
    silence.heard()
    silence.limit(3000)
    silence._thread.join(60)
    return ends[0] if ends else None


def test_a_stream_ends_when_its_node_is_silent():
    assert ticks_until_end(lambda: None) == 6


@pytest.mark.parametrize(("address", "end"), [("n1:7070", None), ("n2:7070", 6)])
def test_messages_on_another_stream_count_for_its_node_alone(address, end):
    other = Silence(address, lambda: None)
    assert ticks_until_end(other.heard) == end
