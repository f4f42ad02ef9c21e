"""Maintains the stock of each product in the Redis key stock:PRODUCT."""
from dataclasses import dataclass
from datetime import timedelta
from os import environ

import redis

import holdfast as hf

CLIENT = redis.Redis.from_url(environ["REDIS_URL"], socket_timeout=60)
QUERY = "SELECT product, sum(quantity) AS quantity FROM movements GROUP BY 1 HAVING sum(quantity) <> 0"


@dataclass
class Item:
    product: str
    quantity: int


def store(batch: hf.Committed[hf.Change[Item]]) -> None:
    """Writes the changes and the batch's position in one transaction, which fails if a second writer has moved the position."""
    latest = {change.key["product"]: change.after for change in batch.values if change.key}
    position = f"position:{batch.sink}"
    with CLIENT.pipeline() as pipe:
        pipe.watch(position)
        if int(pipe.get(position) or -1) >= batch.position:
            return
        pipe.multi()
        for product, row in latest.items():
            if row:
                pipe.set(f"stock:{product}", row.quantity)
            else:
                pipe.delete(f"stock:{product}")
        pipe.set(position, batch.position)
        pipe.execute()


env = hf.StreamExecutionEnvironment()
movements = env.from_source(hf.FileSource("movements", hf.Csv(), watch=timedelta(seconds=1)), Item, uid="movements")
env.sql(QUERY, hf.Change[Item], key="product", uid="stock", movements=movements).sink_committed(store, uid="redis")
env.execute("stock-to-redis")
