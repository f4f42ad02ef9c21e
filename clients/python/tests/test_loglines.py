"""The log lines that heartbeats carry."""

import logging
from concurrent.futures import ThreadPoolExecutor

from holdfast.engine.probe.loglines import LogLines, PrintableFormatter


def test_a_heartbeat_does_not_wait_for_another_slot():
    lines = LogLines()
    lines.emit(logging.LogRecord("job", logging.INFO, "", 0, "started", None, None))
    with ThreadPoolExecutor(1) as other, lines._taking:
        assert other.submit(lines.take).result(60) == []
    assert [line.text for line in lines.take()] == ["job: started"]
    assert lines.take() == []


def test_a_record_in_an_error_cannot_control_the_terminal():
    error = ValueError("Köln\x1b[2J\x9b")
    record = logging.LogRecord("job", logging.ERROR, "", 0, "failed: %s", ("\a",), (ValueError, error, None))
    assert PrintableFormatter().format(record) == "failed: \\x07\nValueError: Köln\\x1b[2J\\x9b"
