"""The properties that programs give to sources and sinks. They are librdkafka's, but names from the Java client are recognized
too.
"""

from __future__ import annotations

import logging
import time
from collections.abc import Callable, Mapping
from typing import Any

from confluent_kafka import KafkaException

from holdfast.errors import JobProgramError

log = logging.getLogger("holdfast.kafka")

CALLBACKS = ("oauth_cb", "error_cb", "stats_cb", "throttle_cb")
"""Properties of confluent-kafka that are functions."""

RENAMED = {
    "fetch.max.wait.ms": "fetch.wait.max.ms", "max.request.size": "message.max.bytes",
    "flink.partition-discovery.interval-millis": "partition.discovery.interval.ms",
    "ssl.truststore.certificates": "ssl.ca.pem", "ssl.keystore.certificate.chain": "ssl.certificate.pem",
    "ssl.keystore.key": "ssl.key.pem",
}
"""Java's and Flink's names for properties that have another name here."""

WITHOUT_EFFECT = {
    # The stream supplies the serializer and the deserializer.
    "key.deserializer", "value.deserializer", "key.serializer", "value.serializer",
    # Queues, threads and metrics of Java's clients and of Flink's source.
    "auto.include.jmx.reporter", "bootstrap.resolve.timeout.ms", "buffer.memory", "client.id.prefix", "compression.gzip.level",
    "compression.lz4.level", "compression.zstd.level", "default.api.timeout.ms", "exclude.internal.topics",
    "internal.leave.group.on.close", "max.block.ms", "max.poll.records", "metadata.max.idle.ms", "metric.reporters",
    "partitioner.adaptive.partitioning.enable", "partitioner.availability.timeout.ms", "receive.buffer.bytes",
    "register.consumer.metrics", "send.buffer.bytes", "socket.connection.setup.timeout.max.ms",
    # How Java refreshes logins and chooses its implementation of TLS.
    "sasl.kerberos.ticket.renew.jitter", "sasl.kerberos.ticket.renew.window.factor", "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms", "sasl.login.refresh.buffer.seconds", "sasl.login.refresh.min.period.seconds",
    "sasl.login.refresh.window.factor", "sasl.login.refresh.window.jitter", "sasl.login.retry.backoff.max.ms",
    "sasl.login.retry.backoff.ms", "security.providers", "ssl.keymanager.algorithm", "ssl.protocol", "ssl.provider",
    "ssl.secure.random.implementation", "ssl.trustmanager.algorithm",
}

_LOGIN = "it belongs to the Java client; write sasl.mechanism, sasl.username and sasl.password"
_TOKENS = "it belongs to the Java client; give a function that returns tokens as oauth_cb"
_PEM = "only PEM is supported; name a file with the CA certificates in ssl.ca.location"
REFUSED = {
    "sasl.jaas.config": _LOGIN, "sasl.login.class": _LOGIN, "sasl.client.callback.handler.class": _TOKENS,
    "sasl.login.callback.handler.class": _TOKENS, "ssl.truststore.location": _PEM, "ssl.truststore.password": _PEM,
    "ssl.truststore.type": _PEM, "ssl.engine.factory.class": "it is Java's",
    "ssl.keystore.type": "PKCS#12 is read from ssl.keystore.location, and PEM from ssl.certificate.location and ssl.key.location",
    "ssl.enabled.protocols": "OpenSSL chooses the protocol; set the minimum version in its configuration",
    "interceptor.classes": "it belongs to the Java client; use a function of the stream",
    "partitioner.class": (
        "it belongs to the Java client; write partitioner (murmur2_random is Java's default), or set each record's partition"
    ),
    "partitioner.ignore.keys": "write partitioner=random",
}
"""Properties that would change a result and cannot work here, each with an alternative."""


def texts(properties: Mapping[str, Any], rename: bool = True) -> dict[str, Any]:
    """Converts property values to librdkafka's strings, and renames the properties unless `rename` is false. Functions are left
    unchanged.
    """
    names = RENAMED if rename else {}
    return {names.get(name, name): value if callable(value) else _text(value) for name, value in properties.items()}


def _text(value: Any) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def check(what: str, properties: Mapping[str, Any]) -> None:
    """Raises an error for properties that can never work, and logs one warning for the properties that have no effect."""
    for name, value in properties.items():
        if name in REFUSED:
            raise JobProgramError(f"{what} cannot have {name}: {REFUSED[name]}")
        if callable(value) != (name in CALLBACKS):
            raise JobProgramError(f"{what}: {name} must be a {'function' if name in CALLBACKS else 'string or a number'}")
    if "AWS_MSK_IAM" in (properties.get("sasl.mechanism"), properties.get("sasl.mechanisms")):
        raise JobProgramError(
            f"{what}: librdkafka has no AWS_MSK_IAM; write OAUTHBEARER, and let oauth_cb return a token and its expiry in s, "
            "as aws-msk-iam-sasl-signer-python makes them"
        )
    if idle := sorted(name for name in properties if has_no_effect(name)):
        log.warning("%s: these properties have no effect here, and can be removed: %s", what, ", ".join(idle))


def has_no_effect(name: str) -> bool:
    return name in WITHOUT_EFFECT or name.startswith("metrics.")


def understood(properties: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the properties that are passed to librdkafka."""
    given = {name: value for name, value in properties.items() if not has_no_effect(name)}
    if token := given.pop("sasl.oauthbearer.token", ""):
        given["oauth_cb"] = lambda _: (token, time.time() + 3600)
    elif "sasl.oauthbearer.token.endpoint.url" in given and "oauth_cb" not in given:
        given.setdefault("sasl.oauthbearer.method", "oidc")  # otherwise librdkafka requests no token
    return given


def accepted(what: str, make: Callable[[dict[str, Any]], Any], config: dict[str, Any]) -> None:
    """Lets librdkafka validate the properties. librdkafka connects immediately, which is harmless here. With oauth_cb, it would
    also wait for the first token."""
    try:
        client = make({name: value for name, value in config.items() if name not in (*CALLBACKS, "logger")} | {"log_level": 0})
        getattr(client, "close", lambda: None)()
    except (KafkaException, TypeError, ValueError) as error:
        text = error.args[0].str() if isinstance(error, KafkaException) else str(error)
        raise JobProgramError(f"{what} cannot have these properties: {text}") from error
