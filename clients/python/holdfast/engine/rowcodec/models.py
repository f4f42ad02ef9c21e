"""Pydantic models, which are recognized without importing pydantic."""

from __future__ import annotations

import json
from typing import Any


def is_model(kind: Any) -> bool:
    return hasattr(kind, "model_validate_json")


def make_model(kind: Any, found: Any) -> Any:
    """Builds a pydantic model, which msgspec cannot decode."""
    if not is_model(kind):
        raise TypeError(f"a {kind.__name__} cannot be read from JSON")
    return kind.model_validate_json(json.dumps(found))
