"""How the Kafka clients wait and log while Kafka does not answer."""

from __future__ import annotations

import logging
import threading
import time
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

from confluent_kafka import KafkaError, KafkaException

from holdfast.errors import Failure

T = TypeVar("T")

SAY_EVERY = 60.0  # s
RETRY_EVERY = 0.25
REFUSED_FOR = 10.0  # seconds until a rejected login is final, since secrets may be rotating
UNKNOWN = (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError._UNKNOWN_TOPIC, KafkaError._UNKNOWN_PARTITION)
log = logging.getLogger("holdfast.kafka")


class Gone(Exception):
    """The answer is not needed any more."""


def connect(make: Callable[[dict[str, Any]], T], config: dict[str, Any], outage: Outage, stopped: threading.Event) -> T:
    """Creates a librdkafka client. Newer versions wait for the first token from oauth_cb, and give up after 10 s."""
    while not stopped.is_set():
        try:
            return make(config)
        except KafkaException as error:
            if error.args[0].code() != KafkaError.SASL_AUTHENTICATION_FAILED:
                raise
            outage.failed(error.args[0].str())
        stopped.wait(RETRY_EVERY)
    raise Gone


class Outage:
    """Logs the outages of one Kafka client: one line at the start, one every minute, and one when Kafka is back.

    librdkafka uses this object as its logger and its error_cb. By itself, librdkafka logs every connection attempt, many times a
    second.
    """

    def __init__(self, where: str) -> None:
        self._where = where
        self._report: Callable[[KafkaError], Any] | None = None  # the program's own error_cb
        self._token: Callable[[str], Any] | None = None  # and its oauth_cb
        self._since = self._said = self._refused = 0.0  # 0: it answers
        self._why = ""
        self._others: dict[str, float] = {}  # when lines of other kinds were last written

    def callbacks(self, properties: Mapping[str, Any]) -> dict[str, Any]:
        """Returns the callbacks through which librdkafka reports to this object."""
        self._report, self._token = properties.get("error_cb"), properties.get("oauth_cb")
        return {"logger": self, "error_cb": self.error} | ({"oauth_cb": self.token} if self._token else {})

    def token(self, config: str) -> Any:
        """Returns a token from the program's oauth_cb. librdkafka would not report that function's errors."""
        assert self._token is not None
        try:
            return self._token(config)
        except Exception as error:
            self.failed(f"oauth_cb did not return a token: {error!r}")
            raise

    @property
    def on(self) -> bool:
        return self._since > 0

    def text(self) -> str:
        """Describes the outage for `holdfast describe`, or returns "". Any thread may call this method."""
        return f"Kafka does not answer for {self._where}, so the lag may be outdated: {self._why}" if self.on else ""

    def check(self) -> None:
        """Raises an error if the credentials are wrong."""
        if self._refused and time.monotonic() - self._refused > REFUSED_FOR:
            raise Failure(f"Kafka refuses the credentials for {self._where}")

    def failed(self, why: str) -> None:
        """Nobody answers."""
        self._why = why
        if not self._since:
            self._since = self._said = time.monotonic()
            log.warning("Kafka does not answer for %s, waiting: %s", self._where, why)
        self.remind()

    def remind(self) -> None:
        """Logs once a minute that the outage continues."""
        now = time.monotonic()
        if self._since and now - self._said >= SAY_EVERY:
            self._said = now
            log.warning("Kafka has not answered for %s for %d s: %s", self._where, now - self._since, self._why)

    def answered(self, asked_at: float) -> None:
        """Ends the outage, unless the request is older than it. The answer may then have arrived before Kafka went down."""
        if asked_at >= self._since:
            self.ended()

    def ended(self) -> None:
        """Notes that Kafka has answered again."""
        if self._since:
            log.info("Kafka answers again for %s, after %d s", self._where, time.monotonic() - self._since)
        self._since = self._refused = 0.0

    def error(self, error: KafkaError) -> None:
        """Handles a connection error. librdkafka reconnects by itself."""
        if error.code() == KafkaError._AUTHENTICATION:
            self._refused = self._refused or time.monotonic()
        # _ALL_BROKERS_DOWN is less informative than the preceding error, and can also occur without one
        if error.code() not in (KafkaError._ALL_BROKERS_DOWN, *UNKNOWN):
            self.failed(error.str())
        if self._report is not None:
            self._report(error)

    def log(self, level: int, text: str, *parts: str) -> None:
        """Handles a log line from librdkafka: its kind, the name of the client, and the message."""
        now, kind = time.monotonic(), parts[0]
        if kind in ("FAIL", "ERROR"):
            level = logging.DEBUG  # `error` has it
        elif level > logging.INFO and now - self._others.get(kind, -SAY_EVERY) < SAY_EVERY:
            level = logging.DEBUG
        elif level > logging.INFO:
            self._others[kind] = now
        log.log(level, text, *parts)
