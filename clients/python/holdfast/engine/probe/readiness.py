"""Reports to a deployment system whether a program is ready. A program is ready if it runs, waits for its turn, or stands by for
another release.
"""

from __future__ import annotations

import contextlib
import math
import os
import socket
import stat
import threading
import time
from typing import Any

from holdfast.errors import ExecutionError

STEADY = 10.0
"""The seconds that a program must run its job before the program counts as ready. Once a program is ready, a deployment stops the
previous program, so the new program needs time to complete a checkpoint first."""
HEALED = 120.0
"""The seconds for which a program is not ready after a failed attempt, unless a new attempt runs steadily. The value is longer
than the longest usual pause before a restart."""
EVERY = 0.25  # seconds between checks of the readiness file


class Readiness:
    """Tracks whether the program is ready. Any thread may call its methods."""

    def __init__(self) -> None:
        self._at, self._lock = math.inf, threading.Lock()  # when the program becomes ready, unless something happens first

    def ready(self) -> bool:
        return time.monotonic() >= self._at

    def admitted(self) -> None:
        """Notes that the cluster has accepted the submission."""
        with self._lock:
            if not self.ready():
                self._at = time.monotonic() + STEADY

    def stands_by(self, failed: bool) -> None:
        """Notes that another release runs the job. If this release has failed its trial, it does not count as ready. Otherwise
        the deployment system would stop the release that now runs the job."""
        with self._lock:
            self._at = math.inf if failed else time.monotonic()

    def began(self) -> None:
        """Notes that an attempt of a subtask has begun."""
        with self._lock:
            self._at = min(self._at, time.monotonic() + STEADY)

    def failed(self) -> None:
        """Notes that an attempt has failed."""
        with self._lock:
            self._at = time.monotonic() + HEALED


class Probe:
    """Answers readiness probes, if the environment configures them: with a file that exists while the program is ready
    (HOLDFAST_READY_FILE), and over HTTP (HOLDFAST_READY_ADDRESS)."""

    def __init__(self, readiness: Readiness) -> None:
        self._readiness, self._closing = readiness, threading.Event()
        self._file, address = os.environ.get("HOLDFAST_READY_FILE", ""), os.environ.get("HOLDFAST_READY_ADDRESS", "")
        self._server: Any = None
        self._thread: threading.Thread | None = None
        if self._file:
            try:
                self._remove()
                os.stat(os.path.dirname(self._file) or ".")
            except OSError as error:
                raise ExecutionError(f"HOLDFAST_READY_FILE: {error}") from None
        if address:
            try:
                self._server = _serve(address, readiness)
            except (OSError, ValueError, OverflowError) as error:
                raise ExecutionError(f"HOLDFAST_READY_ADDRESS: {address}: {error}") from None
        if self._file:
            self._thread = threading.Thread(target=self._keep_file, name="holdfast-ready", daemon=True)
            self._thread.start()

    def close(self) -> None:
        self._closing.set()
        if self._thread:
            self._thread.join()
        if self._server:
            self._server.shutdown()
            self._server.server_close()

    def _keep_file(self) -> None:
        there = False
        while not self._closing.wait(EVERY):
            ready = self._readiness.ready()
            if ready == there:
                continue
            try:
                if ready:
                    open(self._file, "ab").close()
                else:
                    self._remove()
            except OSError:
                continue  # it is tried again
            there = ready
        with contextlib.suppress(OSError):
            self._remove()

    def _remove(self) -> None:
        """Removes the file. The readiness file is always empty, so a file with content belongs to somebody else."""
        with contextlib.suppress(FileNotFoundError):
            found = os.lstat(self._file)
            if not stat.S_ISREG(found.st_mode) or found.st_size:
                raise OSError(f"{self._file} exists and is not an empty file, so Holdfast did not create it; name another path")
            os.remove(self._file)


def _serve(address: str, readiness: Readiness) -> Any:
    import socketserver
    from http.server import BaseHTTPRequestHandler  # few programs need them

    class Handler(BaseHTTPRequestHandler):
        timeout = 5

        def do_GET(self) -> None:
            ready = readiness.ready()
            text = b"ready\n" if ready else b"not ready\n"
            self.send_response(200 if ready else 503)
            self.send_header("Content-Type", "text/plain; charset=utf-8")
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            if self.command != "HEAD":
                self.wfile.write(text)

        do_HEAD = do_GET

        def log_message(self, format: str, *args: Any) -> None:
            """Suppresses the log line for each probe."""

    host, _, port = address.rpartition(":")
    server = socketserver.ThreadingTCPServer((host.strip("[]"), int(port)), Handler, bind_and_activate=False)
    server.daemon_threads = server.allow_reuse_address = True
    if ":" in host or not host and socket.has_dualstack_ipv6():
        server.socket.close()
        server.address_family = socket.AF_INET6
        server.socket = socket.socket(socket.AF_INET6, socket.SOCK_STREAM)
        server.socket.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    try:
        server.server_bind()
        server.server_activate()
    except BaseException:
        server.server_close()
        raise
    threading.Thread(target=server.serve_forever, name="holdfast-ready", daemon=True).start()
    return server
