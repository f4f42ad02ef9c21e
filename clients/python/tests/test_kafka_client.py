"""What a source's client for metadata leaves behind."""

import threading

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
