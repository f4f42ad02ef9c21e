"""Prints the values that independent readers return, in row notation. Scripts that rowstest.Python runs import this module."""

import base64
import datetime
import decimal
import json
import math
import uuid
from collections.abc import Iterable
from typing import Any


def row_form(value: Any) -> Any:
    """Converts a Python value to its row form."""
    match value:
        case dict():
            return {row_form(k): row_form(v) for k, v in value.items()}
        case list() | tuple():
            return [row_form(v) for v in value]
        case float() if not math.isfinite(value):
            return json.dumps(value)
        case decimal.Decimal():
            return format(value, "f")
        case bytes():
            return base64.b64encode(value).decode()
        case datetime.datetime() if value.tzinfo:
            return row_form(value.astimezone(datetime.UTC).replace(tzinfo=None)) + "Z"
        case datetime.datetime() | datetime.time():
            return value.isoformat().removesuffix("000")
        case datetime.date() | uuid.UUID():
            return str(value)
    return value


def show(rows: Iterable[Any]) -> None:
    """Prints each row on a line."""
    for row in rows:
        print(json.dumps(row_form(row), separators=(",", ":"), ensure_ascii=False))
