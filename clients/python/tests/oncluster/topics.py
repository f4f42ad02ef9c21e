"""Topics with a format."""

import json
import os
from dataclasses import dataclass
from decimal import Decimal

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from jobs import PATIENCE, Order, collect, environment, execute, sql, table_sink, unique

import holdfast as hf

KAFKA = {"bootstrap.servers": os.environ["KAFKA"]}
TO_THE_END = hf.KafkaOffsetsInitializer.latest()


@dataclass
class User:
    id: int
    name: str
    bio: str | None = None


def topic(*records):
    name, admin, producer = unique(), AdminClient(KAFKA), Producer(KAFKA)
    admin.create_topics([NewTopic(name, 1)])[name].result(PATIENCE)
    for key, value in records:
        producer.produce(name, value, key, headers={"trace": "7"})
    assert producer.flush(PATIENCE) == 0
    return name


def first_record(name):
    consumer = Consumer(KAFKA | {"group.id": name})
    consumer.assign([TopicPartition(name, 0, 0)])
    try:
        return consumer.poll(PATIENCE)
    finally:
        consumer.close()


def source(name, **options):
    return hf.KafkaSource(name, KAFKA | {"auto.offset.reset": "earliest"}, bounded=TO_THE_END, **options)


@pytest.fixture(scope="module")
def users():
    events = [
        (1, {"op": "r", "after": {"id": 1, "name": "Ann", "bio": "long"}}),
        (2, {"op": "c", "after": {"id": 2, "name": "Bob", "bio": None}}),
        (1, {"op": "u", "after": {"id": 1, "name": "Anna", "bio": "__debezium_unavailable_value"}}),
        (2, {"op": "d", "before": {"id": 2, "name": None, "bio": None}}),
        (2, None),
    ]
    return topic(*[(json.dumps({"id": key}), event and json.dumps(event)) for key, event in events])


@pytest.mark.parametrize("kind", [hf.Change[User], None])
def test_changes_feed_an_upsert(users, kind):
    env, table = environment(), unique()
    sql(f"CREATE TABLE {table} (id int PRIMARY KEY, name text NOT NULL, bio text)")
    env.from_source(source(users, format=hf.Debezium()), kind).rebalance().sink_to(table_sink(table, key=["id"]))
    execute(env)
    assert sql(f"SELECT * FROM {table}") == ["1|Anna|long"]


def test_changes_feed_a_table_join_from_the_earliest_offset(users):
    env = environment().set_parallelism(2)
    table = env.from_source(hf.KafkaSource(users, KAFKA, bounded=TO_THE_END, format=hf.Debezium()), hf.Change[User])
    joined = env.from_collection([1, 2]).key_by(int).join_table(table, lambda key, user: (key, user), how="left")
    assert sorted(collect(joined)) == [(1, User(1, "Anna", "long")), (2, None)]


def test_avro_is_written_and_read():
    amount = {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}
    schema = {"type": "record", "name": "Order", "fields": [{"name": "customer", "type": "string"}, {"name": "amount", "type": amount}]}
    env, out, url = environment(), topic(), os.environ["REGISTRY"]
    sink = hf.KafkaSink(out, KAFKA, format=hf.Registry(url, schema=json.dumps(schema), auto_register=True))
    env.from_collection([("k", {"customer": "ann", "amount": Decimal("2.58")}), ("k", None)]).sink_to(sink)
    execute(env)
    record = first_record(out)
    assert (record.key(), record.value()[5:]) == (b"k", b"\x06ann\x04\x01\x02")
    assert collect(environment().from_source(source(out, format=hf.Registry(url)), Order)) == [Order("ann", Decimal("2.58"))]


@pytest.mark.parametrize(("options", "deserializer"), [({"format": hf.Json()}, None), ({"on_nodes": True}, hf.JsonDeserializationSchema())])
def test_unreadable_record_is_its_own_dead_letter(options, deserializer):
    env, letters = environment(), topic()
    env.on_record_error(hf.dead_letter(letters))
    events = env.from_source(source(topic(("a", b"\xff{"), ("b", '{"at": 5}')), **options), deserializer)
    strategy = hf.WatermarkStrategy.for_monotonous_timestamps().with_timestamp_assigner(lambda event: event["at"])
    assert collect(events.assign_timestamps_and_watermarks(strategy).process(lambda _, ctx: [ctx.timestamp()])) == [5]
    letter = first_record(letters)
    assert (letter.key(), letter.value(), letter.headers()[0]) == (b"a", b"\xff{", ("trace", b"7"))
