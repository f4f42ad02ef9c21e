"""Where reading resumes: what a position was read from has to be there still (clients/go/kafka/DESIGN.md)."""

import logging
import threading
import time
from types import SimpleNamespace

import pytest
from host import DEADLINE

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.connectors.kafka import client as kafkaclient
from holdfast.connectors.kafka import reader as kafkareader
from holdfast.errors import Failure

OUT_OF_RANGE = 1  # the codes of Kafka's protocol


@pytest.fixture(autouse=True)
def soon(monkeypatch):
    monkeypatch.setattr(kafkareader, "WATCH_EVERY", 0.2)
    monkeypatch.setattr(kafkaclient, "MISSING_FOR", 1.0)


@pytest.fixture
def source():
    """Makes a source, and closes its readers."""
    opened = []

    class Source(hf.KafkaSource):
        def open(self, *splits, accept_gap=False):
            accepted = {"accept_gap": True} if accept_gap else {}
            opened.append(super().open("words", list(splits), True, threading.Event(), **accepted))
            return opened[-1]

        def found(self):
            return self.discover(pb.DiscoverSplits(operator_uid="words", resolve_offsets=True), threading.Event())

    yield lambda broker, topic="t", **more: Source(topic, {"bootstrap.servers": broker.address, "auto.offset.reset": "earliest"} | more)
    for reader in opened:
        reader.close()


def read(reader, *values):
    """Reads until these have come."""
    got, until = [], time.monotonic() + DEADLINE
    while len(got) < len(values) and time.monotonic() < until:
        got += [record.value().decode() for record in reader.poll(100).records]
    assert got == list(values)


def gap(reader_or_open):
    """What is missing, as the host is told."""
    until = time.monotonic() + DEADLINE
    with pytest.raises(Failure) as error:
        reader = reader_or_open() if callable(reader_or_open) else reader_or_open
        while time.monotonic() < until:
            reader.poll(100)
    found = error.value.metadata
    assert "gap" in found, error.value
    return found["gap"], int(found["offset"]), int(found["first_offset"])


def split(offset, epoch=None, **more):
    return pb.Split(topic="t", start_offset=offset, leader_epoch=epoch, **more)


def test_offset_after_an_open_transaction_is_valid(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b", "c")
    transaction = broker.open_transaction("t", "open")
    broker.write("t", "d", "e", "f")
    broker.commit("g", "t", 7)
    (found,) = source(broker, **{"group.id": "g"}).found()
    assert found.start_offset == 7  # not 0, from where all would be read again
    reader = source(broker).open(found)
    transaction.abort_transaction(DEADLINE)
    broker.write("t", "g")
    read(reader, "g")


def test_coordinator_that_waits_for_a_write(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b")
    broker.commit("g", "t", 1)
    broker.do("sleep")
    (found,) = source(broker, **{"group.id": "g"}).found()
    assert found.start_offset == 1


def test_latest_is_before_an_open_transaction(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    transaction = broker.open_transaction("t", "open")
    (found,) = source(broker, **{"auto.offset.reset": "latest"}).found()
    assert found.start_offset == 1
    transaction.abort_transaction(DEADLINE)


def test_partition_is_read_on_after_an_error_that_was_over(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b")
    reader = source(broker).open(split(0))
    read(reader, "a", "b")
    broker.fault("Fetch", OUT_OF_RANGE, 1)
    until = time.monotonic() + 2
    while time.monotonic() < until:
        reader.poll(100)
    broker.write("t", "c")
    read(reader, "c")


def test_records_that_cannot_be_read_are_named(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    broker.do("damage", "t")
    broker.write("t", "b")
    reader = source(broker).open(split(0))
    with pytest.raises(Failure, match=r"t\[0\] cannot be read from offset 1 on: .*ecompress"):
        read(reader, "a", "b")


def test_truncated_partition_is_fetched_before_the_seek(fake, source):
    class Slow:
        """A consumer whose first seek comes after the broker's answer."""

        def __init__(self, consumer):
            self.consumer, self.delays = consumer, [2.0]

        def __getattr__(self, name):
            return getattr(self.consumer, name)

        def seek(self, partition):
            time.sleep(self.delays.pop() if self.delays else 0)
            self.consumer.seek(partition)

    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b", "c", "d")
    broker.do("cut", "t", 0, 2)
    reader = source(broker).open()
    reader._consumer = Slow(reader._consumer)
    reader._assign([split(4, 0)], accept_gap=False)
    assert gap(reader) == ("truncated", 4, 2)


@pytest.mark.parametrize("later", [False, True])
def test_truncated_partition(fake, source, caplog, later):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b", "c", "d")
    reader = source(broker, **{"topic.metadata.refresh.interval.ms": 500}).open(split(0))
    read(reader, "a", "b", "c", "d")
    broker.do("cut", "t", 0, 2)
    if not later:
        assert gap(reader) == ("truncated", 4, 2)
        return
    assert gap(lambda: source(broker).open(split(4, 0))) == ("truncated", 4, 2)
    accepted = source(broker).open(split(4, 0), accept_gap=True)
    read(accepted, "c", "d")
    assert "the gap is accepted: offset 4 of t[0] is gone: the partition has lost records from offset 2 on that were already read" in caplog.text


@pytest.mark.parametrize("while_reading", [False, True])
def test_topic_that_was_created_again(fake, source, while_reading):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b")
    (found,) = source(broker).found()
    assert (len(found.topic_id), found.cluster_id, found.leader_epoch) == (16, "kfake", 0)
    reader = source(broker).open(found)
    read(reader, "a", "b")
    broker.delete("t")
    broker.create("t")
    broker.write("t", "c", "d", "e")
    found.start_offset = 2
    kind, offset, first = gap(reader if while_reading else lambda: source(broker).open(found))
    assert (kind, first) == ("recreated", 0)
    assert offset in (2, 3)  # while reading, a record of the new topic may have come before
    accepted = source(broker).open(found, accept_gap=True)
    read(accepted, "c", "d", "e")
    assert accepted.splits["t", 0].topic_id != found.topic_id  # the next positions have the new one


def test_id_that_is_not_told_stays_as_it_was(fake, source, monkeypatch):
    broker = fake()
    broker.create("t")
    (found,) = source(broker).found()
    monkeypatch.setattr(kafkaclient, "HAS_TOPIC_IDS", False)
    assert source(broker).open(found).splits["t", 0].topic_id == found.topic_id


def test_bounded_topic_that_was_created_again(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b", "c")
    bounded = source(broker)
    bounded.bounded = hf.KafkaOffsetsInitializer.latest()
    (found,) = bounded.found()
    broker.delete("t")
    broker.create("t")
    broker.write("t", "d")
    found.start_offset = 2
    reader = bounded.open(found, accept_gap=True)
    read(reader, "d")
    assert reader.poll(100).last  # the new topic ends before the offset that was its end


@pytest.mark.parametrize("old, wanted", [(1, 1), (9, 0)])
def test_other_cluster(fake, source, old, wanted):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b")
    elsewhere = split(old, topic_id=b"x" * 16, cluster_id="old")
    assert gap(lambda: source(broker).open(elsewhere)) == ("other_cluster", old, wanted)


def test_partition_that_is_gone_is_named(fake, source, caplog):
    broker = fake()
    broker.create("t", 2)
    missing = pb.Split(topic="t", partition=2, start_offset=5)
    with pytest.raises(Failure, match=r"t\[2\]"):
        source(broker).open(missing)
    reader = source(broker, **{"topic.metadata.refresh.interval.ms": 500}).open(missing, accept_gap=True)
    for _ in range(10):
        reader.poll(100)
    broker.add_partitions("t", 3)
    broker.write("t", "new", partition=2)
    read(reader, "new")
    assert "does not answer" not in caplog.text


def test_deleted_records(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a", "b", "c")
    broker.delete_records("t", 2)
    assert gap(lambda: source(broker).open(split(1))) == ("retention", 1, 2)
    read(source(broker).open(split(1), accept_gap=True), "c")


def test_missing_topic_is_no_gap(fake, source):
    broker = fake()
    with pytest.raises(Failure, match="no topic nowhere"):
        source(broker, "nowhere").found()
    assert "nowhere" not in broker.admin.list_topics(timeout=DEADLINE).topics  # asking did not create it


def test_partitions_that_are_added_are_read(fake, source):
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    reader = source(broker).open(split(0))
    read(reader, "a")
    broker.add_partitions("t", 2)
    broker.write("t", "b", partition=1)
    reader.add(pb.Split(topic="t", partition=1, start_offset=0))
    read(reader, "b")


def test_deleted_records_of_an_added_partition(fake, source):
    broker = fake()
    broker.create("t")
    broker.add_partitions("t", 2)
    broker.write("t", "a", "b", "c", partition=1)
    broker.delete_records("t", 2, partition=1)
    ask = pb.DiscoverSplits(operator_uid="words", resolve_offsets=True, new_at_first_offset=True, known=[pb.Split(topic="t")])
    _, added = source(broker).discover(ask, threading.Event())
    assert gap(lambda: source(broker).open(added)) == ("retention", 0, 2)
    for later in (added, pb.Split(topic="t", partition=1)):
        running = source(broker).open(split(0), accept_gap=True)
        assert gap(lambda: running.add(later)) == ("retention", 0, 2)  # noqa: B023
    read(source(broker).open(added, accept_gap=True), "c")
    del ask.known[:]
    assert source(broker).discover(ask, threading.Event())[1].start_offset == 2  # of a new topic


def test_topics_of_a_pattern(fake):
    broker = fake()
    for topic, partitions in ("orders-no", 1), ("orders-se", 2), ("old-orders-no", 1):
        broker.create(topic, partitions)
    found = hf.KafkaSource(topic_pattern="orders-.*", properties={"bootstrap.servers": broker.address}).discover(
        pb.DiscoverSplits(operator_uid="words"), threading.Event()
    )
    assert [(s.topic, s.partition, len(s.topic_id)) for s in found] == [("orders-no", 0, 16), ("orders-se", 0, 16), ("orders-se", 1, 16)]


def test_positions_name_what_was_read(fake, source):
    from holdfast.engine.reading.positions import Positions

    broker = fake()
    broker.create("t", 2)
    broker.write("t", "a")
    positions = Positions([split(0), pb.Split(topic="t", partition=1, start_offset=0)])
    reader = source(broker).open(*positions.splits.values())
    positions.resolve(reader.started())
    while not (records := [r for r in reader.poll(100).records]):
        logging.debug("nothing yet")
    positions.advance(records)
    first, second = positions.proto({})
    assert (first.next_offset, first.leader_epoch, len(first.topic_id), first.cluster_id) == (1, 0, 16, "kfake")
    assert (second.next_offset, second.leader_epoch) == (0, -1)


@pytest.mark.parametrize("end, epoch", [(6, 3), (7, -1)])
def test_leader_epoch_is_that_of_the_last_record(end, epoch):
    """What follows that record may be of a later epoch: with this one the position would look truncated."""
    from holdfast.engine.reading.positions import Positions

    read, started = Positions([split(5, 2)]), Positions([split(6, 3)])
    read.advance([SimpleNamespace(offset=lambda: 5, leader_epoch=lambda: 3)])
    for positions in read, started:
        positions.reach({("t", 0): end})
        (position,) = positions.proto({})
        assert (position.next_offset, position.leader_epoch) == (end, epoch)


@pytest.mark.parametrize("properties, options, start", [
    ({}, {}, 0), ({"group.id": "g"}, {}, 0), ({"group.id": "g", "auto.offset.reset": "earliest"}, {}, 0),
    ({"auto.offset.reset": "latest"}, {}, 3), ({}, {"starting_offsets": hf.KafkaOffsetsInitializer.latest()}, 3),
])
def test_the_table_of_a_join_starts_at_the_earliest_offset_unless_told_otherwise(kafka, request, properties, options, start):
    topic = f"rates-{abs(hash(request.node.name))}"
    kafka.write(topic, "a", "b", "c")
    kafka.commit("g", topic, 2)
    env, shared = hf.StreamExecutionEnvironment(), hf.KafkaSource(topic, {"bootstrap.servers": kafka.address} | properties, **options)
    orders, rates = env.from_source(shared, uid="orders"), env.from_source(shared, uid="rates")
    orders.key_by(str).join_table(rates, max)
    split, *_ = rates._node.source.discover(pb.DiscoverSplits(operator_uid="rates", resolve_offsets=True), threading.Event())
    assert split.start_offset == start and orders._node.source is shared and shared.default_offsets is None


def test_records_that_were_fetched_together_come_in_one_batch(fake, source):
    """The first batch decides the type of keys, so its first record must not come alone."""
    broker = fake()
    broker.create("t")
    broker.write("t", *"abcde")
    words = source(broker)
    reader, until = words.open(*words.found()), time.monotonic() + DEADLINE
    while not (records := reader.poll(100).records) and time.monotonic() < until:
        pass
    assert len(records) == 5
