"""Bugs that the conformance kit must find (the table in clients/conformance/DESIGN.md). Each replaces a method of the
client; nothing of this is in the package that users install."""

from holdfast._proto import operator_pb2 as pb
from holdfast.engine.reading.poller import Poller
from holdfast.engine.slot.attempt import Attempt
from holdfast.engine.slot.checkpoint import Checkpoints
from holdfast.engine.slot.slot import Slot
from holdfast.engine.state.workingcopy import Entry, Request, Table, WorkingCopy
from holdfast.engine.transport.sendwindow import Window
from holdfast.engine.transport.session import Session, Stream


def plant(name):
    BUGS[name]()


def newer_before_ready():
    right = Checkpoints.ready

    def ready(self):
        if self.seal is not None:
            self._window.add(self._task.copy.take())
        return self._window.flush() and right(self)

    Checkpoints.ready = ready


def positions_at_ready():
    Checkpoints.cut = lambda self, seal: self._poller.positions_now()


def fenced_ignored():
    Session._fenced = lambda self, fenced: False


def copy_kept():
    right, kept = Table.__init__, {}

    def init(self, name, *rest):
        right(self, name, *rest)
        self.entries = kept.setdefault(name, self.entries)

    Table.__init__ = init


def no_resend():
    Window.send_again = lambda self: None


def new_seq():
    def send_again(self):
        for i, frame in enumerate(self.frames):
            self.seq += 1
            getattr(frame.message, frame.message.WhichOneof("message")).seq = self.seq
            self.frames[i] = frame._replace(seq=self.seq)
            self._link.send(frame.message)

    Window.send_again = send_again


def evict_dirty():
    def evict(self):
        if self._bytes() > self.max_bytes:
            for table in self.tables:
                table.entries.clear()

    WorkingCopy.evict = evict


def values_over_newer():
    right = Attempt._fetch

    def fetch(self, missing, wait):
        right(self, missing, wait)
        self._request = self.last_request  # an answer that comes again counts

    def ask(self, request):
        self.last_request = request
        right_ask(self, request)

    def fill(self, answer):
        for section in answer.sections:
            table, keys = self.asked[section.section]
            for key, value in zip(keys, table.kind.load(section.found, list(section.value_lengths), section.values)):
                table.entries[key] = Entry(key, value)
        self.done = answer.last

    right_ask = Attempt._ask
    Attempt._fetch, Attempt._ask, Request.fill = fetch, ask, fill


def early_commit():
    right = Checkpoints.ready

    def ready(self):
        done = right(self)
        if self._commits:
            self._poller.commit(self._commits[-1][1])
        return done

    Checkpoints.ready = ready


def position_low():
    right = Poller.positions_now

    def positions_now(self):
        positions = right(self)
        for position in positions:
            position.next_offset = max(position.next_offset - 1, 0)
        return positions

    Poller.positions_now = positions_now


def old_ack():
    Attempt.is_current = lambda self, token: True


def heartbeat_in_user_thread():
    started, right_handle, right_standby = Session.__init__, Attempt.handle, Slot.handle

    def init(self, *args):
        started(self, *args)
        Stream.notify = self.notify

    def beat(self):
        while not self.ended.wait(self.interval or 0.05):
            if self.interval:
                Stream.notify(self, "beat", None)

    def handles(right):
        def handle(self, stream, kind, body):
            if kind == "beat":
                stream.send(pb.OperatorMessage(heartbeat={}))
            else:
                right(self, stream, kind, body)

        return handle

    Session.__init__, Stream._beat = init, beat
    Attempt.handle, Slot.handle = handles(right_handle), handles(right_standby)


BUGS = {bug.__name__: bug for bug in (
    newer_before_ready, positions_at_ready, fenced_ignored, copy_kept, no_resend, new_seq, evict_dirty, values_over_newer,
    early_commit, position_low, old_ack, heartbeat_in_user_thread,
)}
