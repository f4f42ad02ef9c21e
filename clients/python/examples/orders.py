"""Reads orders in JSON, and writes each customer's total after every order, exactly once.

    python -m holdfast.examples.orders BOOTSTRAP_SERVERS
"""

import sys
from collections.abc import Iterator
from dataclasses import dataclass

from holdfast import (
    JsonDeserializationSchema,
    JsonSerializationSchema,
    KafkaSink,
    KafkaSource,
    StreamExecutionEnvironment,
    ValueState,
    ValueStateDescriptor,
    stateful,
)


@dataclass
class Order:
    customer: str
    cents: int


@dataclass
class Total:
    customer: str
    orders: int = 0
    cents: int = 0


@stateful(total=ValueStateDescriptor("total", Total))
def add_up(order: Order, total: ValueState[Total]) -> Iterator[Total]:
    before = total.value() or Total(order.customer)
    after = Total(order.customer, before.orders + 1, before.cents + order.cents)
    total.update(after)
    yield after


def build(env: StreamExecutionEnvironment, servers: str) -> None:
    source = KafkaSource("orders", {"bootstrap.servers": servers})
    sink = KafkaSink("totals", {"bootstrap.servers": servers})
    orders = env.from_source(source, JsonDeserializationSchema(Order))
    totals = orders.key_by(lambda order: order.customer).flat_map(add_up)
    totals.sink_to(sink, JsonSerializationSchema(key=lambda total: total.customer))


def main(servers: str) -> None:
    env = StreamExecutionEnvironment.get_execution_environment()
    build(env, servers)
    env.execute("python-orders")


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(sys.argv[1])
