"""Drops events whose id was seen in the last 24 hours."""
from dataclasses import dataclass
from datetime import timedelta

import holdfast as hf


@dataclass
class Event:
    id: str
    action: str


@hf.stateful(seen=hf.ValueStateDescriptor("seen", bool, ttl=hf.StateTtlConfig(timedelta(hours=24))))
def is_first(event: Event, seen: hf.ValueState[bool]) -> bool:
    if seen.value():
        return False
    seen.update(True)
    return True


env = hf.StreamExecutionEnvironment()
events = env.from_source(hf.FileSource("events.csv", hf.Csv()), Event, uid="events")
unique = events.key_by(lambda event: event.id).filter(is_first, uid="first")
unique.map(lambda event: f"{event.id}: {event.action}").print()
env.execute("deduplicate")
