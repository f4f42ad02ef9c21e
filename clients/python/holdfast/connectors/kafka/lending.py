"""The secrets that a program lends to the nodes, which write its exactly-once sinks and keep the secrets only in memory."""

from __future__ import annotations

import os
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from holdfast.errors import JobProgramError

SECRETS = ("password", "secret", "key.pem", "keystore.key", "keytab", "token", "oauthbearer.config", "jaas.config")
LOGIN = ("sasl.", "ssl.", "https.")  # the properties that may be lent
TOKEN, EXTENSIONS, KEYTAB = "sasl.oauthbearer.token", "sasl.oauthbearer.extensions", "sasl.kerberos.keytab"
TOKEN_USE = 0.8  # the share of its lifetime after which a token is replaced, as in librdkafka


class Lending:
    """Separates the properties of a sink into those that the cluster stores, and the secrets."""

    def __init__(self, name: str, properties: Mapping[str, Any]) -> None:
        self._mark, self._properties = "${program:" + name + "}", properties
        self._token: dict[str, bytes] = {}
        self._renew_at = 0.0

    def stored(self) -> dict[str, str]:
        """Returns the properties with a mark in place of each secret."""
        stored = {}
        for name, value in self._properties.items():
            if name == "oauth_cb":
                continue
            if callable(value):
                raise JobProgramError(f"{name} is a function, but the nodes write an EXACTLY_ONCE sink, and they cannot call it")
            if self._is_lent(name) and not name.startswith(LOGIN):
                raise JobProgramError(
                    f"{name} would be in the replicated log in plain text; refer to a secret of the nodes instead: "
                    "${env:HOLDFAST_SECRET_NAME} or ${file:PATH}"
                )
            stored[name] = self._mark if self._is_lent(name) else value
        return stored | (dict.fromkeys((TOKEN, EXTENSIONS), self._mark) if "oauth_cb" in self._properties else {})

    def secrets(self) -> dict[str, bytes]:
        """Returns the current value of each marked property. For a file, that is its content."""
        secrets = {}
        for name, value in self._properties.items():
            if self._is_lent(name):
                path = value.removeprefix("FILE:")
                is_file = self._names_file(name) or (name == KEYTAB and os.path.isfile(path))
                secrets[name] = _read(name, Path(path)) if is_file else value.encode()
        return secrets | (self._current_token() if "oauth_cb" in self._properties else {})

    def _is_lent(self, name: str) -> bool:
        value = self._properties[name]
        if callable(value) or not value or "${env:" in value or "${file:" in value:
            return False
        return self._names_file(name) or (any(part in name for part in SECRETS) and not name.endswith(".url"))

    def _names_file(self, name: str) -> bool:
        used = not name.startswith("ssl.") or self._properties.get("security.protocol", "").upper().endswith("SSL")
        return used and name.startswith(LOGIN) and name.endswith(".location") and self._properties[name] != "probe"

    def _current_token(self) -> dict[str, bytes]:
        if (now := time.time()) >= self._renew_at:
            token, expiry, *more = self._properties["oauth_cb"](self._properties.get("sasl.oauthbearer.config"))
            extensions = more[1] if len(more) > 1 else {}
            pairs = ",".join(f"{name}={value}" for name, value in extensions.items())
            self._token, self._renew_at = {TOKEN: token.encode(), EXTENSIONS: pairs.encode()}, now + (expiry - now) * TOKEN_USE
        return self._token


def _read(name: str, path: Path) -> bytes:
    """Reads a file, or all files in a directory, because librdkafka accepts both for certificates."""
    try:
        if path.is_dir():
            return b"\n".join(file.read_bytes() for file in sorted(path.iterdir()) if file.is_file())
        return path.read_bytes()
    except OSError as error:
        raise JobProgramError(f"the file of {name} cannot be read: {error}") from None
