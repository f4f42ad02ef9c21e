"""How long keyed state lives."""

from __future__ import annotations

import dataclasses
import enum
from datetime import timedelta


class UpdateType(enum.Enum):
    """Says which accesses restart the time to live of a value."""

    ON_CREATE_AND_WRITE = enum.auto()
    ON_READ_AND_WRITE = enum.auto()


class StateVisibility(enum.Enum):
    """Whether an expired value can still be read until it is removed."""

    NEVER_RETURN_EXPIRED = enum.auto()
    RETURN_EXPIRED_IF_NOT_CLEANED_UP = enum.auto()


@dataclasses.dataclass(frozen=True)
class StateTtlConfig:
    """How long a value lives, by the clock of the nodes. Each element of a list and each entry of a map expires individually."""

    ttl: timedelta
    update_type: UpdateType = UpdateType.ON_CREATE_AND_WRITE
    state_visibility: StateVisibility = StateVisibility.NEVER_RETURN_EXPIRED

    @property
    def ttl_ms(self) -> int:
        return self.ttl // timedelta(milliseconds=1)
