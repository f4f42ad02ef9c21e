"""The token with which a program authenticates to the nodes (docs/guides/security.md)."""

from __future__ import annotations

import contextlib
import os
import re
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

import grpc

from holdfast.errors import JobProgramError

MAX_TOKEN = 32 << 10  # half of a node's limit for headers


class _Call(NamedTuple):
    """The details of a call, as gRPC reads them."""

    method: str
    timeout: float | None
    metadata: list[tuple[str, str]]
    credentials: Any


class Bearer(
    grpc.UnaryUnaryClientInterceptor,
    grpc.UnaryStreamClientInterceptor,
    grpc.StreamUnaryClientInterceptor,
    grpc.StreamStreamClientInterceptor,
):
    """Adds the token to each call, because gRPC's own call credentials need TLS even on loopback. A token file is read for each
    call, since it may be rotated. While the file cannot be read, the previous token is sent."""

    def __init__(self, value: str, file: str) -> None:
        self._value, self._file = value, file
        self._last = self._read()

    @staticmethod
    def from_environment() -> Bearer | None:
        value, file = os.environ.get("HOLDFAST_TOKEN", ""), os.environ.get("HOLDFAST_TOKEN_FILE", "")
        if value and file:
            raise JobProgramError("both HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE are set; set only one of them")
        return Bearer(value, file) if value or file else None

    def _read(self) -> str:
        text, setting = self._value, "HOLDFAST_TOKEN"
        if self._file:
            try:
                text, setting = Path(self._file).read_text("utf-8-sig", "replace"), f"HOLDFAST_TOKEN_FILE: {self._file}"
            except OSError as error:
                raise JobProgramError(f"HOLDFAST_TOKEN_FILE: {error}") from None
        text = text.strip().removeprefix("Bearer ")
        if len(text) > MAX_TOKEN or not re.fullmatch("[!-~]+", text):
            raise JobProgramError(f"{setting} has no token: expected one word of at most {MAX_TOKEN} ASCII characters")
        return text

    def _with_token(self, proceed: Callable[..., Any], call: Any, request: Any) -> Any:
        with contextlib.suppress(JobProgramError):  # the file is being replaced
            self._last = self._read()
        metadata = [*(call.metadata or ()), ("authorization", f"Bearer {self._last}")]
        return proceed(_Call(call.method, call.timeout, metadata, call.credentials), request)

    intercept_unary_unary = intercept_unary_stream = intercept_stream_unary = intercept_stream_stream = _with_token
