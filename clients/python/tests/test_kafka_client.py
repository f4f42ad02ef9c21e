"""What a source's client for metadata leaves behind."""

import gc
import threading

from confluent_kafka import Uuid
from confluent_kafka.admin import OffsetSpec

from holdfast import KafkaSource
from holdfast.connectors.kafka import client


def test_no_request_is_open_when_the_client_is_closed(kafka, monkeypatch):
    monkeypatch.setattr(client, "CLOSE_PATIENCE", 60)
    kafka.create("closing")
    asker = client.Client(KafkaSource("closing", kafka.properties), threading.Event(), "source")
    answers = [*asker.listed([("closing", 0)], OffsetSpec.latest()).values(), *asker.describe(["closing"]).values()]
    asker.close()
    assert [answer.done() for answer in answers] == [True, True]


def test_topic_ids_are_freed(kafka):
    def count_ids():
        gc.collect()
        return sum(type(found) is Uuid for found in gc.get_objects())

    kafka.create("described")
    before = count_ids()
    asker = client.Client(KafkaSource("described", kafka.properties), threading.Event(), "source")
    ids = {asker.topics()["described"].id for _ in range(20)}
    asker.close()
    assert [len(id_) for id_ in ids] == [16]
    assert count_ids() <= before, "if this version of confluent-kafka still leaks, raise topicids.LAST_LEAKING"
