"""Which cluster a program talks to, and the connections to that cluster's nodes."""

from __future__ import annotations

import dataclasses
import ipaddress
import json
import logging
import os
import sys
import threading
import zlib
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import grpc

from holdfast.errors import JobProgramError

from .bearer import Bearer
from .channels import Channels

DEFAULT_ADDRESS = "127.0.0.1:7070"
LOCAL_VERSION = 1
OPTIONS = [
    ("grpc.use_local_subchannel_pool", 1),  # a separate connection, or gRPC's backoff would add to ours (3.5)
    ("grpc.enable_retries", 0),
    ("grpc.enable_http_proxy", 0),  # https_proxy is for the web: few proxies let other ports through
    ("grpc.max_receive_message_length", 16 << 20),
    ("grpc.max_send_message_length", -1),
]
SMALL_JOB = 6  # the most subtasks of a job whose slots all start at one node
GROUP_SLOTS = 4  # of a larger job; more would put too much of its state on one node

log = logging.getLogger("holdfast")


@dataclasses.dataclass(frozen=True)
class Tls:
    """The names of PEM files. The files are read for each connection, since they may be rotated. Without a CA file there is no
    TLS (1).
    """

    ca: str = ""
    cert: str = ""
    key: str = ""
    server_name: str = ""

    @staticmethod
    def from_environment() -> Tls:
        variables = ("CA_FILE", "CERT_FILE", "KEY_FILE", "SERVER_NAME")
        tls = Tls(*(os.environ.get(f"HOLDFAST_TLS_{name}", "") for name in variables))
        if bool(tls.key) != bool(tls.cert):
            missing = "CERT" if tls.key else "KEY"
            raise JobProgramError(f"HOLDFAST_TLS_{missing}_FILE is missing: a certificate and its key must be set together")
        if (tls.key or tls.server_name) and not tls.ca:
            raise JobProgramError("HOLDFAST_TLS_CA_FILE is missing: TLS needs the CA certificate of the nodes")
        return tls


class Nodes:
    """The nodes that a process knows. All slots of the process share this object."""

    def __init__(self, known: list[str], tls: Tls, chosen: str = "", advice: str = "") -> None:
        self.known, self._tls = list(known), tls
        self._chosen, self._advice = chosen, advice  # if no address was set: the address tried, and advice
        self._lock = threading.Lock()
        self._given = len(self.known)
        self.socket = known[0] if known and known[0].startswith("unix:") else ""  # the Unix socket of the local node
        self._slots = 0  # that have had their turn
        self._neighbours = 1  # how many consecutive slots start at the same node
        self._job = ""  # set if the slots of all its processes start at the same node
        self.channels = Channels(self.connect)  # for the streams of slots
        self._bearer = Bearer.from_environment()
        if self._bearer and (plain := [address for address in known if not self._is_private(address)]):
            raise JobProgramError(
                f"the token is not sent to {plain[0]}, because the connection has no TLS and may leave this machine; "
                "set HOLDFAST_TLS_CA_FILE"
            )

    def group_slots(self, job: str, subtasks: int) -> None:
        """Makes several slots start at the same node, so that the records between them pass one node instead of two (3.5).
        `subtasks` is the number of the job's subtasks in all processes, or 0 if that is unknown."""
        self._neighbours = GROUP_SLOTS
        self._job = job if 0 < subtasks <= SMALL_JOB else ""

    def spread_slots(self) -> None:
        """Makes consecutive slots start at different nodes, as they do before the first call of `group_slots`."""
        self._neighbours = 1
        self._job = ""

    def turn(self, process: str) -> tuple[int, int]:
        """Returns the index of the node to which the process's next slot first connects, and the direction in which that slot
        then tries the other nodes. The first index is a hash of the process id. Successive slots or groups take successive
        nodes, and half of them try the other nodes in reverse order. This spreads the streams of many jobs, and the streams of a
        lost node, over all nodes. If the first address is a Unix socket, it leads to the local node, and every slot starts there.
        """
        given = self._given or 1
        if self.socket:
            return 0, 1
        with self._lock:
            turn = self._first_turn(process) + (0 if self._job else self._slots // self._neighbours)
            self._slots += 1
        return turn % given, -1 if turn // given % 2 else 1

    def home(self, process: str) -> int:
        """Returns the index of the node to which the process's first slot connects first."""
        return 0 if self.known[0].startswith("unix:") else self._first_turn(process) % (self._given or 1)

    def _first_turn(self, process: str) -> int:
        return zlib.crc32((self._job or process).encode()) % (2 * (self._given or 1))

    def add(self, addresses: list[str]) -> None:
        with self._lock:
            self.known += [address for address in addresses if address and address not in self.known]

    def connect(self, address: str) -> grpc.Channel:
        """Returns a channel to a node, without waiting for the connection."""
        channel = self._channel(address)
        return grpc.intercept_channel(channel, self._bearer) if self._bearer and self._is_private(address) else channel

    def _is_private(self, address: str) -> bool:
        """Reports whether the connection to a node protects a token from eavesdroppers."""
        return bool(self._tls.ca) or address.startswith(("unix:", "localhost:")) or _is_loopback(address)

    def _channel(self, address: str) -> grpc.Channel:
        """Creates a channel. A Unix socket needs no TLS, because its file permissions control access."""
        tls = self._tls
        if not tls.ca or (address.startswith("unix:") and not tls.server_name):
            return grpc.insecure_channel(address, OPTIONS)
        files = (Path(file).read_bytes() if file else None for file in (tls.ca, tls.key, tls.cert))
        named = [("grpc.ssl_target_name_override", tls.server_name)] * bool(tls.server_name)
        return grpc.secure_channel(address, grpc.ssl_channel_credentials(*files), OPTIONS + named)

    def meant(self, named: str, by: str) -> str:
        """Translates an address reported by a node into the address to dial. If a remote node reports a loopback address, the
        address can only mean this machine's agent. A program in a container can reach that agent only through the agent's Unix
        socket."""
        return self.socket if self.socket not in ("", by) and _is_loopback(named) and not _is_loopback(by) else named

    def silent(self, address: str, why: str) -> str:
        """Returns the message to log if no node answers."""
        if not self._chosen:
            return f"no Holdfast node answers at {address}, trying again: {why}"
        return f"no address was set; trying {self._chosen}, where no Holdfast node answers: {why}. {self._advice}"


def check(addresses: list[str]) -> list[str]:
    """Returns the addresses after checking that each has a port. Without one, gRPC would use 443."""
    for address in addresses:
        _, colon, port = address.rpartition(":")
        if address.startswith("unix"):
            continue
        if not colon:
            raise JobProgramError(f'the address "{address}" has no port; write it as host:port')
        if not port.isdecimal() or not 0 < int(port) < 1 << 16:
            raise JobProgramError(f'the address "{address}" has no port from 1 to 65535; write it as host:port')
    return addresses


def find(addresses: list[str]) -> Nodes:
    """Returns the nodes at these addresses, or else this machine's current local cluster, or else the node at DEFAULT_ADDRESS."""
    tls = Tls.from_environment()
    if addresses:
        return Nodes(addresses, tls)
    path = _local_file()
    try:
        if path is not None and path.exists():
            return _local(json.loads(path.read_text(encoding="utf-8")), tls)
    except (OSError, ValueError) as error:
        log.warning("%s is ignored: %s", path, error)
    advice = "`holdfast cluster start` starts a cluster on this machine; HOLDFAST_ADDRESS names another one"
    return Nodes([DEFAULT_ADDRESS], tls, DEFAULT_ADDRESS, advice)


def named_or_default(addresses: Iterable[str]) -> Nodes:
    """Like `find`, but first checks the addresses, which default to those of HOLDFAST_ADDRESS."""
    given = addresses or os.environ.get("HOLDFAST_ADDRESS", "")
    named = [address.strip() for address in (given.split(",") if isinstance(given, str) else given) if address.strip()]
    return find(check(named))


def _local_file() -> Path | None:
    """Returns the file in which `holdfast cluster start` records its cluster. The file is in the user's configuration directory,
    as Go defines it.
    """
    home = os.environ.get("HOME")
    if sys.platform == "win32":
        directory = os.environ.get("APPDATA")
    elif sys.platform == "darwin":
        directory = home and f"{home}/Library/Application Support"
    else:
        directory = os.environ.get("XDG_CONFIG_HOME") or home and f"{home}/.config"
    return Path(directory, "holdfast", "local.json") if directory and os.path.isabs(directory) else None


def _local(content: Any, tls: Tls) -> Nodes:
    """Returns the cluster that the file names. A cluster on another machine is rejected, and the TLS variables override the file.
    """
    if not isinstance(content, dict) or content.get("version") != LOCAL_VERSION:
        raise ValueError(f"the file does not have version {LOCAL_VERSION}")
    addresses, directory = content.get("addresses"), content.get("dir", "")
    fields = [content.get(f"tls_{name}", "") for name in ("ca", "cert", "key", "server_name")]
    if not isinstance(addresses, list) or not all(isinstance(text, str) for text in (directory, *fields, *addresses)):
        raise ValueError("a required field is missing or has the wrong type")
    if not addresses or not os.path.isabs(directory):
        raise ValueError("the file must have the absolute directory and the addresses of a cluster")
    if elsewhere := [address for address in check(addresses) if not _is_loopback(address)]:
        raise ValueError(f"the address {elsewhere[0]} is not a loopback address")
    if missing := [file for file in fields[:3] if file and not os.path.exists(file)]:
        raise ValueError(f"{missing[0]} does not exist")
    chosen = f"{', '.join(addresses)} (the local cluster in {directory})"
    advice = f"`holdfast cluster start --dir {directory}` starts that cluster; HOLDFAST_ADDRESS names another one"
    return Nodes(addresses, Tls(*fields) if tls == Tls() else tls, chosen, advice)


def _is_loopback(address: str) -> bool:
    try:
        return ipaddress.ip_address(address.rpartition(":")[0].strip("[]")).is_loopback
    except ValueError:
        return False
