"""Drops events whose id was seen in the 24 hours before them."""
from dataclasses import dataclass
from datetime import datetime, timedelta

import holdfast as hf


@dataclass
class Event:
    id: str
    action: str
    at: datetime


env = hf.StreamExecutionEnvironment()
events = env.from_source(hf.FileSource("events.csv", hf.Csv(), event_time="at"), Event, uid="events")
unique = events.key_by(lambda event: event.id).distinct(timedelta(hours=24), uid="unique")
unique.map(lambda event: f"{event.id}: {event.action}").print()
env.execute("deduplicate")
