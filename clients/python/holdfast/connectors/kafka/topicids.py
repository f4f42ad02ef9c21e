"""The ids in the descriptions of topics that an AdminClient returns."""

from __future__ import annotations

import concurrent.futures
import contextlib
import re
import struct
import sys
from typing import Any

import confluent_kafka

# The newest confluent-kafka that is known to leak a reference to each id (Admin_c_TopicDescription_to_py in its Admin.c).
LAST_LEAKING = (2, 16)
LEAKS = tuple(map(int, re.findall(r"\d+", str(confluent_kafka.__version__))[:2])) <= LAST_LEAKING


def topic_id(topic: Any) -> bytes:
    """Returns the 16 bytes of the id in a TopicDescription, or no bytes if the broker has no ids."""
    id_ = topic.topic_id
    parts = (id_.get_most_significant_bits(), id_.get_least_significant_bits()) if id_ is not None else (0, 0)
    return struct.pack(">qq", *parts) if any(parts) else b""


def release_leaked_id(answer: concurrent.futures.Future[Any]) -> None:
    """Drops the leaked reference to the id in an answer. A source asks for ids at each checkpoint, so they add up."""
    if not LEAKS or answer.exception() is not None or answer.result().topic_id is None:
        return
    id_ = answer.result().topic_id
    local = object()
    # The description holds one reference more than a local variable. A build that has the fix holds no others.
    if sys.getrefcount(id_) > sys.getrefcount(local) + 1:
        with contextlib.suppress(ImportError):  # a Python that was built without libffi has no ctypes
            import ctypes

            ctypes.pythonapi.Py_DecRef(ctypes.py_object(id_))
