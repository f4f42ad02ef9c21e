"""A node that has timers and other keyed state, as far as a test of time needs it."""

import threading

from host import cut

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.chain.timerkeys import TimerKey
from holdfast.engine.state.workingcopy import DELETE

EVENT, CLOCK, COUNT, SILENCE, DATA, WINDOWS = 11, 12, 7, 13, 14, 15  # numbers of states


class TimeNode:
    """Answers flushes and Gets of one attempt by itself, and keeps everything else for the test."""

    def __init__(self, stream, state=None, clock=1_000_000):
        self.stream, self.clock, self.changed = stream, clock, threading.Condition()
        self.state = {EVENT: {}, CLOCK: {}, COUNT: {}, SILENCE: {}, DATA: {}, WINDOWS: {}} | (state or {})
        self.seen, self.asked, self.seq, self.groups = [], 0, 0, None
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while (message := self.stream.received.get()) is not None:
            kind = message.WhichOneof("message")
            body = getattr(message, kind)
            with self.changed:
                if kind == "flush":
                    self._apply(body)
                    self.stream.acknowledge(body.seq)
                elif kind == "get":
                    self._answer(body)
                elif kind == "sink_output":
                    self.stream.send(sink_ack=dict(through_output_seq=body.output_seq))
                elif kind == "checkpoint_ready":
                    self.snapshot = {state: dict(values) for state, values in self.state.items()}
                self.seq = getattr(body, "seq", self.seq)
                self.seen.append((kind, body))
                self.changed.notify_all()

    def _apply(self, flush):
        for section in flush.sections:
            keys, values = cut(section.key_lengths, section.keys), cut(section.value_lengths, section.values)
            for op, key, value in zip(section.ops, keys, values):
                if op == DELETE:
                    self.state[section.state_id].pop(key, None)
                else:
                    self.state[section.state_id][key] = value

    def _answer(self, get):
        sections = []
        for i, section in enumerate(get.sections):
            state = self.state[section.state_id]
            if section.HasField("due"):
                self.asked += 1
                due = section.due
                until = due.until_ms if due.HasField("until_ms") else self.clock
                left = sorted(key for key in state if key > due.after)
                found = [key for key in left if TimerKey.decode(key).timestamp <= until][: due.limit]
                rest = left[len(found) :]
                timers = pb.Timers(lengths=map(len, found), timers=b"".join(found))
                if self.groups is not None:
                    timers.key_groups.extend([self.groups] * len(found))
                if rest:
                    timers.next_ms = TimerKey.decode(rest[0]).timestamp
                sections.append(pb.ValueSection(state_id=section.state_id, section=i, timers=timers))
            else:
                values = [state.get(key) for key in cut(section.key_lengths, section.keys)]
                sections.append(pb.ValueSection(
                    state_id=section.state_id, section=i, found=bytes(value is not None for value in values),
                    value_lengths=[len(value or b"") for value in values], values=b"".join(value or b"" for value in values),
                ))
        self.stream.send(values=dict(request_id=get.request_id, last=True, sections=sections, time_ms=self.clock))

    def wait(self, *kinds):
        """The next of these messages, which are taken out with all before it."""
        def found():
            return next((i for i, (kind, _) in enumerate(self.seen) if kind in kinds), None)

        with self.changed:
            assert self.changed.wait_for(lambda: found() is not None, 30), f"no {kinds}: {self.seen}"
            at = found()
            body = self.seen[at][1]
            del self.seen[: at + 1]
            return body

    def read(self):
        """Returns what the source tells once everything that it has is processed."""
        told = self.wait("source_times")
        while not any(split.at_end for split in told.splits):
            told = self.wait("source_times")
        return told

    def watermark(self, time, idle=False, **more):
        """Tells that time has come this far, and returns once everything is done that was due."""
        self.stream.send(watermark=dict(time_ms=time, idle=idle, **more))
        passed = self.wait("watermark_passed")
        assert (passed.time_ms, passed.idle) == (time, idle)
        return passed

    def timers(self, state=EVENT):
        """Those of the newest checkpoint."""
        return [TimerKey.decode(key)[:3] for key in sorted(self.snapshot[state])]
