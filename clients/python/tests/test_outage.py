"""What the clients of Kafka do while it does not answer, or refuses them."""

import base64
import http.server
import json
import logging
import re
import threading
import time

import pytest
from confluent_kafka.admin import OffsetSpec
from host import DEADLINE

import holdfast as hf
from holdfast._proto import operator_pb2 as pb
from holdfast.connectors.kafka import client as kafkaclient
from holdfast.connectors.kafka import outage as kafkaoutage
from holdfast.connectors.kafka import reader as kafkareader
from holdfast.connectors.kafka.client import Client
from holdfast.engine.reading.poller import Poller
from holdfast.engine.transport.session import Inbox
from holdfast.errors import Failure

GROUP_AUTHORIZATION_FAILED = 30
SPLIT = pb.Split(topic="t", start_offset=0)


def said(caplog):
    return [record.getMessage() for record in caplog.records if record.levelno >= logging.INFO]


def opened(broker, stopped=None, **properties):
    source = hf.KafkaSource("t", {"bootstrap.servers": broker.address} | properties)
    return source.open("words", [SPLIT], True, stopped or threading.Event())


def read(reader, wanted, seconds=DEADLINE):
    got, until = [], time.monotonic() + seconds
    while len(got) < wanted and time.monotonic() < until:
        got += [record.value().decode() for record in reader.poll(100).records]
    return got


def test_log_has_a_line_at_the_start_one_a_minute_and_one_at_the_end(fake, tmp_path, monkeypatch, caplog):
    monkeypatch.setattr(kafkareader, "WATCH_EVERY", 0.2)
    monkeypatch.setattr(kafkaoutage, "SAY_EVERY", 2.0)
    caplog.set_level(logging.INFO)
    broker = fake("-data", tmp_path)
    port = broker.address.split(",")[0].split(":")[1]
    broker.close()
    broker = fake("-data", tmp_path, "-port", port)
    broker.create("t")
    broker.write("t", "a")
    reader = opened(broker, **{"reconnect.backoff.max.ms": 200})
    assert read(reader, 1) == ["a"]
    assert said(caplog) == []
    broker.stop()
    until = time.monotonic() + DEADLINE
    while len(said(caplog)) < 3 and time.monotonic() < until:
        reader.poll(100)
    lines = said(caplog)
    assert lines[0].startswith(f"Kafka does not answer for t on {broker.address}, waiting: ")
    assert all(line.startswith(f"Kafka has not answered for t on {broker.address} for ") for line in lines[1:])
    seconds = [int(re.search(r" for (\d+) s: ", line)[1]) for line in lines[1:]]
    assert seconds[0] >= 2 and seconds[1] >= 4  # a slow machine only makes them later
    assert reader.activity().startswith(f"Kafka does not answer for t on {broker.address}, so the lag may be outdated")
    broker = fake("-data", tmp_path, "-port", port)
    broker.write("t", "b")
    assert read(reader, 1) == ["b"]
    until = time.monotonic() + DEADLINE
    while "answers again" not in said(caplog)[-1] and time.monotonic() < until:
        reader.poll(100)
    assert [line for line in said(caplog) if "answers again" in line] == said(caplog)[-1:]
    assert reader.activity() == ""
    reader.close()


def test_answer_to_an_earlier_request_does_not_end_an_outage(fake, monkeypatch):
    monkeypatch.setattr(kafkareader, "WATCH_EVERY", 0.0)
    broker = fake()
    broker.create("t")
    reader = opened(broker)
    reader.watch(stalled=True)
    assert reader._client.results(reader._answers)
    broker.stop()
    reader._client.outage.failed("Connection refused")
    reader.watch()
    activity = reader.activity()
    reader.close()
    assert activity.startswith("Kafka does not answer")


def test_partition_whose_broker_hangs_is_not_at_its_end(fake):
    broker = fake()
    broker.create("t", 2)
    for partition in (0, 1):
        broker.do("lead", "t", partition, partition)
    splits = [pb.Split(topic="t", partition=partition, start_offset=0) for partition in (0, 1)]
    poller = Poller(hf.KafkaSource("t", {"bootstrap.servers": broker.address}), pb.Assign(splits=splits), Inbox())
    poller.start()

    def expect(*at_ends):
        until = time.monotonic() + DEADLINE
        while (found := tuple(poller.at_ends().values())) != at_ends:
            assert time.monotonic() < until, f"at their ends: {found}"
            if batch := poller.take():
                poller.reach(batch)
            threading.Event().wait(0.02)

    try:
        expect(True, True)
        broker.do("hang", 1)
        expect(True, False)
    finally:
        poller.stop()


def test_answer_may_take_as_long_as_the_properties_say(fake, monkeypatch):
    monkeypatch.setattr(kafkaclient, "FIRST_PATIENCE", 0.2)
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    broker.do("slow", "ListOffsets", 700)
    reader = opened(broker, **{"socket.timeout.ms": DEADLINE * 1000})
    assert read(reader, 1) == ["a"]
    reader.close()


def test_source_without_a_group_needs_no_right_to_one(fake, caplog):
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    broker.fault("FindCoordinator", GROUP_AUTHORIZATION_FAILED)
    broker.fault("FindCoordinator", GROUP_AUTHORIZATION_FAILED, top=True)
    reader = opened(broker)
    assert read(reader, 1) == ["a"]
    assert read(reader, 1, 3) == []  # time for a complaint, which must not come
    assert said(caplog) == []
    reader.close()
    reader = opened(broker, **{"group.id": "billing"})
    with pytest.raises(Failure, match="Group authorization failed"):
        read(reader, 2)
    reader.close()


OAUTH = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"}


def tokens(*given):
    """An oauth_cb that has these tokens, one after the other, and the last one for ever."""
    left = list(given)

    def token(_):
        token = left.pop(0) if len(left) > 1 else left[0]
        if token is None:
            raise OSError("the token server is away")
        return token, time.time() + 3600

    return token


JWT = ".".join(
    base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=")
    for part in ({"alg": "none"}, {"sub": "billing", "iat": int(time.time()), "exp": int(time.time()) + 3600}, {})
)


@pytest.fixture
def token_server():
    """A server of OpenID Connect that has one token."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = json.dumps({"access_token": JWT, "token_type": "Bearer", "expires_in": 3600}).encode()
            self.send_response(200)
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}/token"
    server.shutdown()


@pytest.mark.parametrize("way", ["function", "token", "server"])
def test_tokens_for_sources_and_sinks(fake, token_server, way):
    broker = fake("-oauth", JWT)
    oauth = OAUTH | {
        "function": {"oauth_cb": tokens(JWT)}, "token": {"sasl.oauthbearer.token": JWT},
        "server": {
            "sasl.oauthbearer.token.endpoint.url": token_server, "sasl.oauthbearer.client.id": "billing",
            "sasl.oauthbearer.client.secret": "x",
        },
    }[way]
    sink = hf.KafkaSink("t", {"bootstrap.servers": broker.address} | oauth, hf.DeliveryGuarantee.AT_LEAST_ONCE)
    sink.spec()
    output = sink.output("sink", str)
    output.open(None, Inbox())
    output.put("a")
    output.write(output.take())
    while not output.safe(output.mark()):
        output.check()
        threading.Event().wait(0.05)
    output.close()
    source = hf.KafkaSource("t", {"bootstrap.servers": broker.address, "auto.offset.reset": "earliest"} | oauth)
    source.spec()
    splits = source.discover(pb.DiscoverSplits(operator_uid="words", resolve_offsets=True), threading.Event())
    reader = source.open("words", splits, True, threading.Event())
    assert read(reader, 1) == ["a"]
    reader.close()


def test_refused_credentials_fail_after_a_while(fake, monkeypatch, caplog):
    monkeypatch.setattr(kafkaoutage, "REFUSED_FOR", 1.0)
    broker = fake("-oauth", "secret")
    with pytest.raises(Failure, match="Kafka refuses the credentials for t on"):
        opened(broker, **OAUTH, oauth_cb=tokens("wrong"))
    assert "wrong" not in caplog.text


def test_credentials_that_are_refused_while_reading(fake, tmp_path, monkeypatch):
    monkeypatch.setattr(kafkaoutage, "REFUSED_FOR", 1.0)
    broker = fake("-data", tmp_path)
    port = broker.address.split(",")[0].split(":")[1]
    broker.close()
    broker = fake("-data", tmp_path, "-port", port)
    broker.create("t")
    broker.stop()
    broker = fake("-data", tmp_path, "-port", port, "-oauth", "old")
    reader = opened(broker, **OAUTH, oauth_cb=tokens("old"), **{"reconnect.backoff.max.ms": 200})
    broker.stop()
    fake("-data", tmp_path, "-port", port, "-oauth", "new")
    with pytest.raises(Failure, match="Kafka refuses the credentials for t on"):
        read(reader, 1)
    reader.close()


def test_refused_credentials_fail_a_sink_that_is_full(fake, monkeypatch):
    monkeypatch.setattr(kafkaoutage, "REFUSED_FOR", 1.0)
    broker = fake("-oauth", "secret")
    full = {"bootstrap.servers": broker.address, "queue.buffering.max.messages": 1, "oauth_cb": tokens("wrong")}
    output = hf.KafkaSink("t", OAUTH | full, hf.DeliveryGuarantee.AT_LEAST_ONCE).output("sink", str)
    output.open(None, Inbox())
    output.put("a")
    output.put("b")
    output.write(output.take())
    until = time.monotonic() + DEADLINE
    with pytest.raises(Failure, match="Kafka refuses the credentials for t on"):
        while time.monotonic() < until:
            output.check()
            threading.Event().wait(0.05)
    output.close()


def test_offsets_are_asked_of_a_new_leader(fake):
    broker = fake()
    broker.create("t")
    broker.write("t", "a")
    stopped = threading.Event()
    client, splits = Client(hf.KafkaSource("t", {"bootstrap.servers": broker.address}), stopped, "source"), [pb.Split(topic="t")]
    give_up = threading.Timer(DEADLINE, stopped.set)
    give_up.start()
    try:
        for leader in (0, 1, 0):
            broker.do("lead", "t", 0, leader)
            assert client.offsets(splits, OffsetSpec.latest())["t", 0].at == 1
    finally:
        give_up.cancel()
