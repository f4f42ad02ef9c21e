"""Appends each sale to the Iceberg table shop.sales."""
from dataclasses import asdict, dataclass
from datetime import timedelta

import pyarrow as pa
from pyiceberg.catalog import load_catalog

import holdfast as hf

CATALOG = load_catalog("lake")
SCHEMA = pa.schema([("product", pa.string()), ("quantity", pa.int64())])
QUERY = "SELECT product, -quantity AS quantity FROM movements WHERE quantity < 0"


@dataclass
class Item:
    product: str
    quantity: int


def store(batch: hf.Committed[Item]) -> None:
    """Commits the rows and the batch's position together. The commit fails if a second writer has changed the table."""
    table, position = CATALOG.load_table("shop.sales"), f"holdfast.position.{batch.sink}"
    if int(table.properties.get(position, -1)) >= batch.position:
        return
    with table.transaction() as transaction:
        transaction.append(pa.Table.from_pylist([asdict(row) for row in batch.values], SCHEMA))
        transaction.set_properties({position: str(batch.position)})


CATALOG.create_namespace_if_not_exists("shop")
# PyIceberg would retry a failed commit without checking the position again. Holdfast retries the whole batch instead.
CATALOG.create_table_if_not_exists("shop.sales", SCHEMA, properties={"commit.retry.num-retries": "0"})

env = hf.StreamExecutionEnvironment()
movements = env.from_source(hf.FileSource("movements", hf.Csv(), watch=timedelta(seconds=1)), Item, uid="movements")
env.sql(QUERY, Item, uid="sales", movements=movements).sink_committed(store, uid="iceberg")
env.execute("sales-to-iceberg")
