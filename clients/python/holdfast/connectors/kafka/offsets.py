"""Where reading a Kafka topic starts and ends."""

from __future__ import annotations

import dataclasses
from collections.abc import Mapping

from holdfast.errors import JobProgramError


@dataclasses.dataclass(frozen=True)
class KafkaOffsetsInitializer:
    """Says where reading starts or ends. The initializer applies only when a job first finds its partitions; a restored job uses
    its checkpoint."""

    mode: str
    reset: str = ""
    millis: int = 0  # since 1970
    named: Mapping[tuple[str, int], int] = dataclasses.field(default_factory=dict)  # next offsets by (topic, partition)

    @staticmethod
    def earliest() -> KafkaOffsetsInitializer:
        """The first offset of each partition."""
        return KafkaOffsetsInitializer("earliest-offset")

    @staticmethod
    def latest() -> KafkaOffsetsInitializer:
        """The end of each partition: after the last record that may be read."""
        return KafkaOffsetsInitializer("latest-offset")

    @staticmethod
    def committed_offsets(reset: str = "none") -> KafkaOffsetsInitializer:
        """The group's committed offsets. Partitions without one use `reset`: earliest, latest, or none, which fails the job."""
        return KafkaOffsetsInitializer("group-offsets", reset)

    @staticmethod
    def timestamp(millis: int) -> KafkaOffsetsInitializer:
        """The first record with this timestamp or a later one, in ms since 1970; the end if there is none."""
        return KafkaOffsetsInitializer("timestamp", millis=millis)

    @staticmethod
    def offsets(offsets: Mapping[tuple[str, int], int]) -> KafkaOffsetsInitializer:
        """Gives the next offset for each (topic, partition). Other partitions start at the group's offset, or else at their first
        offset. If the offsets are used as a bound, other partitions are read to their end."""
        return KafkaOffsetsInitializer("specific-offsets", named=dict(offsets))

    def check(self, prefix: str, has_group: bool) -> None:
        """Raises an error if the initializer can never work."""
        if self.mode == "group-offsets" and not has_group:
            raise JobProgramError(f"{prefix}: committed offsets need group.id, which is not set")
        if self.mode == "group-offsets" and self.reset not in ("earliest", "latest", "none"):
            raise JobProgramError(f"{prefix}: the reset strategy is {self.reset!r}, but must be earliest, latest or none")
        if self.mode == "earliest-offset" and prefix == "scan.bounded":
            raise JobProgramError("a source that is bounded by the earliest offsets reads nothing")
        for name, offset in self.named.items():
            if not (isinstance(name, tuple) and len(name) == 2 and list(map(type, (*name, offset))) == [str, int, int]):
                form = "offsets are given as {(topic, partition): offset}"
                raise JobProgramError(f"{prefix}: {form}, but one entry is {name!r}: {offset!r}")
        if type(self.millis) is not int:
            raise JobProgramError(f"{prefix}: a timestamp must be a whole number of ms since 1970, but is {self.millis!r}")
        missing = self.mode == "specific-offsets" and not self.named
        if missing or min(self.millis, *self.named.values(), 0) < 0:
            raise JobProgramError(f"{prefix}: an offset or a timestamp is missing or negative")

    def shown(self, prefix: str) -> dict[str, str]:
        """Returns the properties that describe the initializer in a job's specification, under the names of Flink's connector."""
        shown = {f"{prefix}.mode": self.mode}
        if self.mode == "timestamp":
            shown[f"{prefix}.timestamp-millis"] = str(self.millis)
        if self.mode == "group-offsets" and prefix == "scan.startup":
            shown["auto.offset.reset"] = self.reset
        if self.mode == "specific-offsets":
            named = (f"topic:{topic},partition:{n},offset:{offset}" for (topic, n), offset in sorted(self.named.items()))
            shown[f"{prefix}.specific-offsets"] = ";".join(named)
        return shown
