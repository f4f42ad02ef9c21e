"""Queries. TestQueries_Languages of integration/e2e/queries provides the nodes."""

from decimal import Decimal

import pytest
from jobs import Order, collect, environment, unique

import holdfast as hf

LAST, SEEN = hf.ValueStateDescriptor("last", Order), hf.ListStateDescriptor("seen", int)
ITEMS = hf.MapStateDescriptor("items", int, key_type=str)


class Keep(hf.KeyedProcessFunction):
    def open(self, ctx):
        self.last, self.seen, self.items = ctx.get_state(LAST), ctx.get_list_state(SEEN), ctx.get_map_state(ITEMS)

    def process_element(self, n, ctx):
        self.last.update(Order("ann", Decimal(n)))
        self.seen.add(n)
        self.items.put(f"i{n}", n)
        yield n


@pytest.mark.parametrize(("key_type", "key"), [(int, lambda n: n), (tuple, lambda n: ("k", n))])
def test_every_kind(key_type, key):
    name, numbers = unique(), environment().enable_checkpointing(200).from_collection(range(6))
    collect(numbers.key_by(lambda n: key(n % 3)).process(Keep()).uid("keep"), name)
    with hf.QueryClient() as client:
        last, seen, items = (client.state(name, "keep", state, key_type) for state in (LAST, SEEN, ITEMS))
        assert last.get(key(1)).value == Order("ann", Decimal(4))
        assert last.get(key(1)).checkpoint > 0
        assert [(e.found, e.value) for e in seen.get_many([key(2), key(9)])] == [(True, [2, 5]), (False, None)]
        assert items.get(key(0)).value == {"i0": 0, "i3": 3}
        assert [e.value for e in items.entry("i3").get_many([key(0), key(1)])] == [3, None]
        first, token = seen.page(size=2)
        rest, token = seen.page(token)
        assert (sorted(e.key for e in first + rest), token) == ([key(0), key(1), key(2)], "")
        with pytest.raises(hf.StatusError, match="no live state"):
            last.live().get(key(1))
        with pytest.raises(hf.StatusError, match="keys of the type float64"):
            client.state(name, "keep", LAST, float).get(1.0)
        with pytest.raises(TypeError, match="'7' is str"):
            last.get("7")


def test_passes_over_a_dead_node():
    for _ in range(12):  # each client begins at a random node
        with hf.QueryClient() as client, pytest.raises(hf.StatusError, match="JOB_NOT_FOUND"):
            client.state("none", "keep", LAST).get("")
