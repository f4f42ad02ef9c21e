"""Groups each user's clicks into sessions that end after 30 minutes without a click."""
from dataclasses import dataclass
from datetime import datetime, timedelta

import holdfast as hf

GAP = timedelta(minutes=30)


@dataclass
class Click:
    user: str
    at: datetime


@hf.windowed(hf.EventTimeSessionWindows.with_gap(GAP), clicks=hf.Count())
def describe(user: str, window: hf.TimeWindow, clicks: int) -> str:
    return f"{user} from {window.start_time:%H:%M} to {window.end_time - GAP:%H:%M}, clicks: {clicks}"


env = hf.StreamExecutionEnvironment()
clicks = env.from_source(hf.FileSource("clicks.csv", hf.Csv(), event_time="at"), Click, uid="clicks")
clicks.key_by(lambda click: click.user).process(describe, uid="sessions").print()
env.execute("sessions")
