"""Inserts each order of orders.csv into ClickHouse once. The table must remember the tokens of recent inserts:

    CREATE TABLE orders (customer String, amount Decimal(12, 2)) ENGINE = MergeTree ORDER BY customer
        SETTINGS non_replicated_deduplication_window = 10000;

A batch that comes again after its token has left that window is stored twice.

    CLICKHOUSE_URL=http://localhost:8123 holdfast run --local -- python to_clickhouse.py
"""
import json
import os
from urllib.parse import urlencode
from urllib.request import Request, urlopen

import holdfast as hf

INSERT = {"query": "INSERT INTO orders FORMAT JSONEachRow", "insert_deduplicate": 1, "async_insert": 0, "wait_end_of_query": 1}


def store(batch: hf.Committed[dict[str, str]]) -> None:
    """Sends the batch's id as the token by which ClickHouse recognizes a repeated insert."""
    query = urlencode({**INSERT, "insert_deduplication_token": batch.id})
    user, password = os.environ.get("CLICKHOUSE_USER", "default"), os.environ.get("CLICKHOUSE_PASSWORD", "")
    headers = {"Content-Type": "application/x-ndjson", "X-ClickHouse-User": user, "X-ClickHouse-Key": password}
    rows = "\n".join(map(json.dumps, batch.values)).encode()
    urlopen(Request(f"{os.environ['CLICKHOUSE_URL']}/?{query}", rows, headers), timeout=60).close()


if __name__ == "__main__":
    env = hf.StreamExecutionEnvironment()
    orders = env.from_source(hf.FileSource("orders.csv", hf.Csv("customer STRING NOT NULL, amount DECIMAL(12,2) NOT NULL")))
    orders.sink_committed(store)
    env.execute("orders-to-clickhouse")
