"""What travels with a value through the program's functions, which know nothing of it."""

from __future__ import annotations

from holdfast.engine.records.stamps import Label

Envelope = tuple[int | None, Label | None]
"""The timestamp and the label of a value, for `Task.send`. None stands for that of the record that caused the value. This is a
plain tuple, because one is made for each result."""

OF_RECORD: Envelope = None, None
