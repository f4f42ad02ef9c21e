"""shop.py SERVERS - joins orders with their customers, checks their risk, and sums the revenue of each customer and minute."""

import json
import logging
import sys
import time
from dataclasses import dataclass, replace
from datetime import timedelta
from decimal import Decimal
from typing import Any

import holdfast

servers = sys.argv[1]
logging.basicConfig(level=logging.INFO)
log = logging.getLogger("shop")
MINUTES = holdfast.TumblingEventTimeWindows.of(timedelta(minutes=1))


@dataclass
class Order:
    customer: int
    amount: Decimal
    at: int
    country: str = ""


def read_order(record: Any) -> Order:
    fields = json.loads(record.value())
    return Order(fields["customer"], Decimal(fields["amount"]), fields["at"])


def enrich(order: Order, customer: dict[str, str] | None) -> Order:
    return replace(order, country=customer["country"]) if customer else order


class RiskCheck(holdfast.MapFunction):
    """Stands for a slow service. It is not the first function of its chain."""

    def open(self, runtime_context: holdfast.RuntimeContext) -> None:
        metrics = runtime_context.get_metrics_group()
        self.checks, self.amounts = metrics.counter("risk_checks"), metrics.histogram("order_amount")

    def map(self, order: Order) -> Order:
        if not order.country:
            log.warning("customer %d is <b>unknown</b>", order.customer)
            raise LookupError(f"customer {order.customer} has no country")
        time.sleep(0.03)
        self.checks.inc()
        self.amounts.update(float(order.amount))
        return order


@holdfast.windowed(MINUTES, revenue=holdfast.Sum(lambda o: o.amount), orders=holdfast.Count())
def per_minute(customer: int, window: holdfast.TimeWindow, revenue: Decimal, orders: int) -> str:
    return f"{customer},{window.start},{revenue},{orders}"


def topic(name: str) -> holdfast.KafkaSource:
    return holdfast.KafkaSource(name, {"bootstrap.servers": servers, "auto.offset.reset": "earliest"})


env = holdfast.StreamExecutionEnvironment.get_execution_environment()
env.set_parallelism(2)
env.enable_checkpointing(1000)
env.on_record_error(holdfast.dead_letter("orders-failed"))
times = holdfast.WatermarkStrategy.for_bounded_out_of_orderness(timedelta(minutes=2)).with_timestamp_assigner(lambda order, _: order.at)
orders = env.from_source(topic("orders"), read_order, uid="orders").assign_timestamps_and_watermarks(times).returns(Order)
customers = env.from_source(topic("customers"), lambda record: (int(record.key()), json.loads(record.value())), uid="customers")
checked = orders.key_by(lambda o: o.customer).join_table(customers, enrich, how="left", uid="enrich").map(RiskCheck(), uid="risk")
minutes = checked.key_by(lambda o: o.customer).process(per_minute, uid="per-minute")
minutes.sink_to(holdfast.KafkaSink("revenue", {"bootstrap.servers": servers}), uid="revenue")
env.execute("shop")
