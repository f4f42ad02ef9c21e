"""The golden rows of clients/conformance, and a class for them."""

import json
import pathlib
from dataclasses import dataclass
from datetime import date, datetime, time
from decimal import Decimal
from uuid import UUID

GOLDEN = json.loads((pathlib.Path(__file__).parents[2] / "conformance/rows.json").read_text(encoding="utf-8"))
COLUMNS = ", ".join(f"`{column['name']}` {column['type']}" for column in GOLDEN["columns"])


@dataclass
class Nested:
    city: str | None
    grid: list[list[int | None] | None] | None


@dataclass
class Golden:
    id: int
    flag: bool | None
    tiny: int | None
    small: int | None
    medium: int | None
    big: int | None
    single: float | None
    wide: float | None
    price: Decimal | None
    amount: Decimal | None
    huge: Decimal | None
    name: str | None
    data: bytes | None
    uuid: UUID | None
    day: date | None
    clock: time | None
    local: datetime | None
    instant: datetime | None
    tags: list[str | None] | None
    counts: dict[str, int | None] | None
    nested: Nested | None
