"""The stored form of a label, for a value that waits in an operator and then continues with that label."""

from __future__ import annotations

from holdfast.engine.records.stamps import PLAIN, REVISION, Label, Stamp

from .inputs import Input

REVISION_MARK, REQUESTED_MARK = 1, 2


def mark_of(label: Label | None) -> int:
    """Returns the flags of a label. The origin and the version are stored with the provisional input."""
    if label is None:
        return 0
    requested = label.stamp is not None and label.stamp.requested
    return label.revision * REVISION_MARK | requested * REQUESTED_MARK


def label_of(mark: int, stored: Input | None = None) -> Label:
    """Returns the label of a value that has waited, as a provisional input if `stored` is given."""
    if stored is None:
        return REVISION if mark & REVISION_MARK else PLAIN
    return Label(Stamp(stored.origin, stored.version, bool(mark & REQUESTED_MARK)), bool(mark & REVISION_MARK))
