"""The job of integration/e2e/connectors/ledger_test.go: running totals, with a connector that the client does not know."""

import os
from dataclasses import dataclass

from holdfast import ConnectorSink, ConnectorSource, StreamExecutionEnvironment


@dataclass
class Payment:
    id: int
    account: int
    total: int


def add_up(last: Payment, payment: Payment) -> Payment:
    return Payment(payment.id, payment.account, last.total + payment.total)


if __name__ == "__main__":
    env = StreamExecutionEnvironment.get_execution_environment()
    source = ConnectorSource(os.environ["CONNECTOR"], os.environ["FROM"], {"rows-per-poll": 7})
    sink = ConnectorSink(os.environ["CONNECTOR"], os.environ["TO"], {"checkpoints-per-entry": 2})
    env.from_source(source, Payment).key_by(lambda payment: payment.account).reduce(add_up).sink_to(sink)
    env.execute("tally")
