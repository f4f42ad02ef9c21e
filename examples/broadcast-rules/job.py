"""Checks each payment against the rules that were in force at its time."""
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime

import holdfast as hf


@dataclass
class Payment:
    id: str
    country: str
    amount: int
    at: datetime


@dataclass
class Rule:
    name: str
    country: str
    limit: int
    at: datetime
    until: datetime

    def forbids(self, p: Payment) -> bool:
        return self.at <= p.at < self.until and p.country == self.country and p.amount > self.limit


class Check(hf.KeyedCoProcessFunction):
    """Holds each payment until the watermark shows that the rules of its time have arrived."""

    def open(self, ctx: hf.RuntimeContext) -> None:
        self.rules = ctx.get_broadcast_state("rules", str, Rule)
        self.waiting = ctx.get_list_state(hf.ListStateDescriptor("waiting", Payment))

    def process_element1(self, payment: Payment, ctx: hf.KeyedCoProcessFunction.Context) -> None:
        self.waiting.add(payment)
        ctx.timer_service().register_event_time_timer(payment.at)

    def process_element2(self, rule: Rule, ctx: hf.KeyedCoProcessFunction.Context) -> None:
        self.rules.put(rule.name, rule)

    def on_timer(self, timestamp: int, ctx: hf.KeyedCoProcessFunction.OnTimerContext) -> Iterator[str]:
        for payment in self.waiting.get():
            for name, rule in self.rules.items():
                if rule.forbids(payment):
                    yield f"{payment.id} breaks {name}"
        self.waiting.clear()


env = hf.StreamExecutionEnvironment()
payments = env.from_source(hf.FileSource("payments.csv", hf.Csv(), event_time="at"), Payment, uid="payments")
rules = env.from_source(hf.FileSource("rules.csv", hf.Csv(), event_time="at"), Rule, uid="rules")
by_id = payments.key_by(lambda payment: payment.id)
by_id.connect(rules.broadcast()).process(Check(), uid="check").print()
env.execute("broadcast-rules")
