"""Channels that several streams share. Each channel has a thread that wakes five times a second, even if its streams are idle."""

from __future__ import annotations

import threading
from collections.abc import Callable

import grpc

MOST_STREAMS = 16


class Channels:
    """Gives the streams to one node the same channel, until one of them ends: its connection may be the cause."""

    def __init__(self, connect: Callable[[str], grpc.Channel]) -> None:
        self._connect = connect
        self._lock = threading.Lock()
        self._offered: dict[str, grpc.Channel] = {}  # by address
        self._streams: dict[grpc.Channel, int] = {}

    def acquire(self, address: str) -> grpc.Channel:
        with self._lock:
            channel = self._offered.get(address)
            if channel is None or self._streams[channel] == MOST_STREAMS:
                channel = self._offered[address] = self._connect(address)
            self._streams[channel] = self._streams.get(channel, 0) + 1
            return channel

    def release(self, address: str, channel: grpc.Channel) -> None:
        with self._lock:
            if self._offered.get(address) is channel:
                del self._offered[address]
            self._streams[channel] -= 1
            if self._streams[channel]:
                return
            del self._streams[channel]
        channel.close()
