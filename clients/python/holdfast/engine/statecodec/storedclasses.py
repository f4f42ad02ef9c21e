"""Finds the classes that stored pickles and timers name. A class of the client may have moved since it was stored."""

from __future__ import annotations

import io
import pickle
import sys
from typing import Any


def module_of(stored: str) -> str:
    """Returns the module that has a stored module's classes today. The package exports every class that values can have."""
    return "holdfast" if stored.startswith("holdfast.") and stored not in sys.modules else stored


class _Unpickler(pickle.Unpickler):
    def find_class(self, module: str, name: str) -> Any:
        return super().find_class(module_of(module), name)


def unpickle(data: bytes) -> Any:
    try:
        return pickle.loads(data)  # several times as fast
    except ModuleNotFoundError:
        return _Unpickler(io.BytesIO(data)).load()
