"""Maintains the stock of each product in a table of MySQL or MariaDB."""
from dataclasses import dataclass
from datetime import timedelta
from os import environ

import pymysql

import holdfast as hf

OPTIONS = environ["MYSQL_OPTIONS"]
QUERY = "SELECT product, sum(quantity) AS quantity FROM movements GROUP BY 1 HAVING sum(quantity) <> 0"


@dataclass
class Item:
    product: str
    quantity: int


def store(batch: hf.Committed[hf.Change[Item]]) -> None:
    """Writes the changes and the batch's position in one transaction. The position's row lock makes a second writer wait."""
    latest = {change.key["product"]: change.after for change in batch.values if change.key}
    with pymysql.connect(read_default_file=OPTIONS, read_timeout=60) as db, db.cursor() as cursor:
        cursor.execute("INSERT INTO sink_positions VALUES (%s, -1) ON DUPLICATE KEY UPDATE sink = sink", [batch.sink])
        advance = "UPDATE sink_positions SET position = %s WHERE sink = %s AND position < %s"
        if cursor.execute(advance, [batch.position, batch.sink, batch.position]):
            upsert = "INSERT INTO stock (product, quantity) VALUES (%s, %s) ON DUPLICATE KEY UPDATE quantity = VALUES(quantity)"
            cursor.executemany(upsert, [(product, row.quantity) for product, row in latest.items() if row])
            cursor.executemany("DELETE FROM stock WHERE product = %s", [(product,) for product, row in latest.items() if not row])
        db.commit()


env = hf.StreamExecutionEnvironment()
movements = env.from_source(hf.FileSource("movements", hf.Csv(), watch=timedelta(seconds=1)), Item, uid="movements")
env.sql(QUERY, hf.Change[Item], key="product", uid="stock", movements=movements).sink_committed(store, uid="mysql")
env.execute("stock-to-mysql")
