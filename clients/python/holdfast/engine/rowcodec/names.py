"""How the names of a record are compared with the fields of a type. The nodes do the same for files (internal/rows/header.go)."""

from __future__ import annotations

import re
from collections.abc import Collection

IGNORED = re.compile("[\\s_.\ufeff-]")
WORD = re.compile(r"[^\W_]{4,}")
SHORTEST, LONGEST = 5, 100  # all shorter names are near each other, and longer ones are no misspellings


def fold(name: str) -> str:
    """Returns the form in which "Customer Name", "customer_name" and "customerName" are equal."""
    return IGNORED.sub("", name).lower()


def alike(field: str, names: Collection[str]) -> list[str]:
    """Returns the names that look like a misspelling of the field, that add a unit to it, or that share a word with it."""
    words = set(WORD.findall(field.lower()))
    return [name for name in names if _is_similar(field, name) or not words.isdisjoint(WORD.findall(name.lower()))]


def _is_similar(field: str, name: str) -> bool:
    if len(field) < SHORTEST or len(name) > LONGEST:
        return False
    return fold(name).startswith(fold(field)) or _distance(fold(field), fold(name)) <= max(2, len(field) // 4)


def _distance(a: str, b: str) -> int:
    """Counts the letters that must be inserted, deleted or replaced to turn a into b."""
    last = list(range(len(b) + 1))
    for i, letter in enumerate(a):
        row = [i + 1]
        for j, other in enumerate(b):
            row.append(min(last[j + 1] + 1, row[j] + 1, last[j] + (letter != other)))
        last = row
    return last[-1]
