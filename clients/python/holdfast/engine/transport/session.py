"""Opens the streams of a slot, one after another (docs/internals/protocol.md, 3 and 7). Nothing here runs user code or waits for
user code.
"""

from __future__ import annotations

import math
import random
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from queue import SimpleQueue
from typing import Any, NamedTuple

import grpc

from holdfast._proto import error_pb2 as errors
from holdfast._proto import operator_pb2 as pb
from holdfast.errors import Details

from .channels import Channels
from .nodes import Nodes
from .silence import Silence

RUN = "/holdfast.v1.OperatorService/Run"
SESSION_TIMEOUT = 15.0  # seconds; used until Welcome supplies the real timeout
MIN_BACKOFF, MAX_BACKOFF = 0.05, 1.0
MOVE_TIMEOUT = 5.0  # seconds to connect to a node for an optional move
INTRODUCE_EVERY = 2.0  # seconds between tries to reach the local agent
LOG_EVERY = 10.0  # minimum seconds between log lines, so that an outage does not fill the log
FORBIDDEN = ("UNAUTHENTICATED", "PERMISSION_DENIED")  # errors that restarting the program cannot fix
# Reasons that are fatal for this job id:
FATAL = ("VERSION_NOT_SUPPORTED", "JOB_NOT_FOUND", "PROTOCOL_VIOLATION", "VALUE_TOO_LARGE", "SUPERSEDED", *FORBIDDEN)

# A thread that reads a stream wakes ten times a second, so that Python 2 could handle signals. gRPC has no option for that.
if (_waits := getattr(grpc, "_common", None)) is not None:
    _waits.MAXIMUM_WAIT_TIMEOUT = 5.0


class Held(NamedTuple):
    """The attempt that the slot holds, or 0 for none. An attempt that is bound to its stream ends when that stream does (12.4,
    14.3).
    """

    attempt: int = 0
    token: int = 0
    bound: bool = False


class Stream:
    """One stream of the Run RPC. Messages are sent in order. If the stream has ended, messages are dropped."""

    def __init__(self, address: str, channels: Channels, hello: pb.Hello, beat: Callable[[Stream], int]) -> None:
        self.address, self.ended, self._send_beat = address, threading.Event(), beat
        self._channels, self.channel = channels, channels.acquire(address)
        self.heard, self.timeout, self.interval = time.monotonic(), SESSION_TIMEOUT, 0.0
        self.welcomed = False
        self.leaves_for = ""  # the node to move to, once it is connected
        self._outgoing: SimpleQueue[bytes | None] = SimpleQueue()
        self.send(pb.OperatorMessage(hello=hello))
        run = self.channel.stream_stream(RUN, response_deserializer=pb.HostMessage.FromString)
        heartbeat = threading.Thread(target=self._beat, name="holdfast-heartbeat", daemon=True)
        self._threads = [heartbeat]  # the threads that use the call, including gRPC's own
        self.call = run(self._requests())
        self.silence = Silence(address, self.call.cancel)
        self.call.add_done_callback(lambda _: self._threads.append(threading.current_thread()))
        heartbeat.start()

    def _requests(self) -> Iterator[bytes]:
        self._threads.append(threading.current_thread())
        yield from iter(self._outgoing.get, None)

    def join(self, timeout: float) -> None:
        """Waits for the threads of a stream that has ended. Python stops daemon threads at exit wherever they are, and the
        finalizer of the call would wait forever for a lock that one of those threads holds."""
        until = time.monotonic() + timeout
        for thread in self._threads:
            thread.join(max(until - time.monotonic(), 0))

    def send(self, message: pb.OperatorMessage) -> None:
        self._outgoing.put(message.SerializeToString())

    def half_close(self) -> None:
        self._outgoing.put(None)

    def end(self) -> None:
        self.ended.set()
        self.silence.close()
        self.half_close()
        self.call.cancel()
        self._channels.release(self.address, self.channel)

    def leave(self) -> None:
        """Half-closes the stream, which ends once the host has received the pending messages (3.6)."""
        self.ended.set()
        self.silence.close()
        self.half_close()
        threading.Thread(target=self._drain, name="holdfast-leave", daemon=True).start()

    def _drain(self) -> None:
        timer = threading.Timer(SESSION_TIMEOUT, self.call.cancel)
        timer.daemon = True
        timer.start()
        try:
            for _ in self.call:
                pass
        except grpc.RpcError:
            pass  # the stream has ended in any case
        timer.cancel()
        self._channels.release(self.address, self.channel)

    def _beat(self) -> None:
        """Sends heartbeats, and ends the stream if the heartbeats are not echoed (3.3)."""
        while True:
            silent = self.heard + self.timeout - time.monotonic()
            if silent <= 0:
                self.call.cancel()
                return
            interval = self.interval or 0.05
            # All streams beat at the same moment, so that the process and its nodes wake once for them.
            if self.ended.wait(min(interval - time.monotonic() % interval, silent)):
                return
            if self.interval:
                self._send_beat(self)


class Link:
    """An attempt's connection to its host: the stream and the token of the attempt's newest Assign or Resume."""

    def __init__(self, stream: Stream, token: int) -> None:
        self.stream, self.token = stream, token

    def send(self, message: pb.OperatorMessage) -> None:
        """Sends a message under the current token."""
        getattr(message, message.WhichOneof("message") or "").fencing_token = self.token
        self.stream.send(message)


class Leave(Exception):
    """Signals that the stream must be replaced by a new one, to the given address if there is one."""

    def __init__(self, why: str, address: str = "") -> None:
        super().__init__(why)
        self.address = address


class Session:
    """Opens and reads streams in its own thread. The session passes events to the processing thread through the inbox, as
    (stream, kind, message)."""

    def __init__(self, hello: pb.Hello, nodes: Nodes, sources: dict[str, Any], notify: Any, log: Any) -> None:
        self.hello, self.nodes, self.sources, self.notify, self.log = hello, nodes, sources, notify, log
        self.held, self._lock = Held(), threading.Lock()
        self.progress: Callable[[], pb.SourceProgress | None] = lambda: None  # returns the progress of the slot's attempt
        self.report: Callable[[pb.Heartbeat], None] = lambda _: None  # adds metrics, times, samples and log lines
        self.peek: Callable[[Stream, pb.Peek], None] = lambda *_: None
        self.in_hand: pb.RecordPlace | None = None  # the attempt's next record, if the host asks for it
        self._beats, self._beating = 0, threading.Lock()  # otherwise the last heartbeat could name an older record
        self.stream: Stream | None = None
        self.closing = threading.Event()
        self._next, self._step = nodes.turn(hello.process_id)
        self._failures = 0
        self._logged = -LOG_EVERY
        self._said: dict[str, float] = {}
        self._assigning: tuple[pb.Assign, list[pb.RestoredOperatorState]] | None = None
        self._assigned: tuple[Stream, Any] | None = None  # passed to the slot with the next message
        self.thread = threading.Thread(target=self._guarded, name="holdfast-session", daemon=True)

    def release(self, attempt: int) -> None:
        """Forgets the attempt, unless another attempt has replaced it."""
        with self._lock:
            if self.held.attempt == attempt:
                self.held = Held()

    def beat(self, stream: Stream) -> int:
        """Sends a heartbeat, and returns the heartbeat's number."""
        with self._beating:
            self._beats += 1
            beat = pb.Heartbeat(sequence=self._beats, source=self.progress(), in_hand=self.in_hand)
            self.report(beat)
            stream.send(pb.OperatorMessage(heartbeat=beat))
            return self._beats

    def close(self) -> None:
        """Tells the node that no more messages follow (8.3), and gives the node a moment to receive the pending messages."""
        self.closing.set()
        if self.stream is not None:
            self.stream.half_close()
        self.thread.join(1)
        if self.stream is not None and not self.stream.ended.is_set():
            self.stream.call.cancel()
        if self.stream is not None:
            self.stream.join(1)

    def _guarded(self) -> None:
        try:
            self._run()
        except Exception as error:  # a bug: the program must not wait forever
            self.notify(None, "fatal", error)

    def _run(self) -> None:
        while not self.closing.is_set():
            address = self.nodes.known[self._next % len(self.nodes.known)]
            self._next += self._step
            pause = 0.0
            try:
                self._connect(address)
                return
            except Leave as error:
                self._say(f"leaving {address}: {error}")
                if error.address:
                    self.nodes.add([error.address])
                    self._next = self.nodes.known.index(error.address)
            except grpc.RpcError as error:
                details = Details(error)
                if details.reason in FATAL or not details.reason and details.code is grpc.StatusCode.RESOURCE_EXHAUSTED:
                    details.reason = details.reason or "VALUE_TOO_LARGE"  # the transport rejected a message as too large (3.2)
                    self.notify(None, "fatal", details.error(refused=details.reason in FORBIDDEN))
                    return
                pause = details.retry_after if len(self.nodes.known) == 1 else 0.0
                self._log_failure(address, f"{details.reason or details.code.name}: {details.message}")
            except OSError as error:  # a file of TLS
                self._log_failure(address, str(error))
            self._back_off(pause)

    def _log_failure(self, address: str, why: str) -> None:
        if not self.closing.is_set() and time.monotonic() - self._logged >= LOG_EVERY:
            self._logged = time.monotonic()
            self.log.warning("no stream to %s, trying again: %s", address, why)

    def _say(self, what: str) -> None:
        """Logs an event, unless it repeats the previous one."""
        now = time.monotonic()
        if now - self._said.get(what, -LOG_EVERY) >= LOG_EVERY:
            self.log.info("%s", what)
        self._said[what] = now

    def _back_off(self, at_least: float) -> None:
        """Backs off after every address has failed (3.5)."""
        self._failures += 1
        rounds = self._failures - len(self.nodes.known)
        wait = min(MIN_BACKOFF * 2 ** min(rounds - 1, 10), MAX_BACKOFF) * random.uniform(0.5, 1) if rounds > 0 else 0.0
        self.closing.wait(max(wait, at_least, MIN_BACKOFF if rounds > 0 else 0.0))

    def _connect(self, address: str) -> None:
        """Runs one stream until it ends. Returns normally if no further stream is needed."""
        hello = pb.Hello()
        hello.CopyFrom(self.hello)
        hello.accepts_moves = hello.accepts_divided = hello.accepts_time = hello.accepts_keep_alive = True
        if self.held.attempt:
            hello.resume.attempt = self.held.attempt
        self._assigning = None
        stream = self.stream = Stream(address, self.nodes.channels, hello, self.beat)
        try:
            for message in stream.call:
                stream.silence.heard()
                if self._handle(stream, message):
                    stream.end()
                    return
        except Leave:
            stream.leave()
            raise
        except grpc.RpcError:
            if stream.leaves_for:
                raise Leave("this stream moves, because another node has fewer streams", stream.leaves_for) from None
            raise
        finally:
            if not stream.ended.is_set():
                stream.end()
            self._hand_over()
            self._give_up(stream)
        if not self.closing.is_set():
            raise Leave("the stream to the node ended")

    def _give_up(self, stream: Stream) -> None:
        """Ends an attempt that was bound to the stream that has just ended."""
        held = self.held
        if held.bound:
            self.release(held.attempt)
            self.notify(stream, "lost", None)

    def _handle(self, stream: Stream, message: pb.HostMessage) -> bool:
        """Handles one message from the host. Returns True after the last message."""
        kind = message.WhichOneof("message")
        body: Any = getattr(message, kind) if kind else None
        if kind == "keep_alive":
            stream.silence.limit(body.timeout_ms)
            return False
        if kind == "welcome" and stream.welcomed:  # the nodes' addresses have changed (3.10)
            self.nodes.add(list(body.addresses))
            return False
        if kind == "watermark":
            self.notify(stream, kind, body)
        self._hand_over()
        if kind == "heartbeat_echo":
            stream.heard, self._failures = time.monotonic(), 0
            if self.in_hand is not None:
                self.notify(stream, kind, body)
            return False
        if kind == "welcome":
            self._welcome(stream, body)
        elif kind == "discover_splits":
            threading.Thread(target=self._discover, args=(stream, body), name="holdfast-discovery", daemon=True).start()
            return False
        elif kind == "peek":
            self.peek(stream, body)
            return False
        elif kind == "go_away" and body.may_stay:
            threading.Thread(target=self._move, args=(stream, body.address), name="holdfast-move", daemon=True).start()
            return False
        elif kind == "go_away":
            raise Leave(f"the node asked this process to reconnect: {body.reason.message}", body.address)
        elif kind in ("assign", "restored_operator_state"):
            self._assign(stream, kind, body)
            return False
        elif kind == "fenced" and not self._fenced(body):
            return False
        elif kind == "resume":
            with self._lock:
                if body.attempt == self.held.attempt:
                    self.held = Held(body.attempt, body.fencing_token)
        elif kind in ("revoke", "refused") and body.fencing_token == self.held.token:
            self.release(self.held.attempt)
        elif kind in ("flush_ack", "sink_ack") and body.fencing_token == self.held.token:
            self._failures = 0  # something got on
        if kind != "watermark":
            self.notify(stream, kind, body)
        return kind == "job_ended"

    def _move(self, stream: Stream, address: str) -> None:
        """Moves the stream to another node as soon as a connection to that node succeeds. Otherwise the stream stays where it is
        (3.6).
        """
        address = self.nodes.meant(address, stream.address)
        channel = self.nodes.connect(address)
        try:
            grpc.channel_ready_future(channel).result(timeout=MOVE_TIMEOUT)
        except grpc.FutureTimeoutError:
            self._say(f"staying at {stream.address}, which has more streams than {address}: that cannot be reached")
            return
        finally:
            channel.close()
        stream.leaves_for = address
        stream.call.cancel()

    def _welcome(self, stream: Stream, welcome: pb.Welcome) -> None:
        self.nodes.add(list(welcome.addresses))
        stream.welcomed = True
        stream.heard = time.monotonic()
        stream.timeout = welcome.session_timeout_ms / 1000 or SESSION_TIMEOUT
        stream.interval = welcome.heartbeat_interval_ms / 1000 or 3.0
        self._say(f"connected to {stream.address}, node {welcome.node_id}")
        if self.nodes.socket not in ("", stream.address):
            threading.Thread(target=self._introduce, args=(stream,), name="holdfast-introduction", daemon=True).start()

    def _introduce(self, stream: Stream) -> None:
        """Announces this slot to the local agent as soon as the agent answers, so that the stream is moved there (3.9)."""
        own = self.hello
        hello = pb.Hello(protocol_version=own.protocol_version, job_id=own.job_id, instance_id=own.instance_id)
        while not stream.ended.wait(INTRODUCE_EVERY):
            with suppress(grpc.RpcError, OSError), self.nodes.connect(self.nodes.socket) as channel:
                run = channel.stream_stream(RUN, request_serializer=pb.OperatorMessage.SerializeToString)
                if next(run(iter([pb.OperatorMessage(hello=hello)]), timeout=MOVE_TIMEOUT), None) is not None:
                    return

    def _assign(self, stream: Stream, kind: str, body: Any) -> None:
        """Handles an assignment. The slot holds the attempt only once all the attempt's operator state has arrived (4.6)."""
        if kind == "assign":
            self._assigning = body, []
        elif self._assigning and self._assigning[0].fencing_token == body.fencing_token:
            self._assigning[1].append(body)
        if self._assigning and len(self._assigning[1]) >= self._assigning[0].operator_state_messages:
            (assign, restored), self._assigning = self._assigning, None
            with self._lock:
                bound = bool(assign.sinks or assign.inputs or assign.outputs)
                self.held = Held(assign.attempt, assign.fencing_token, bound)
            self._assigned = stream, (assign, restored)
            if assign.event_time and assign.restored_checkpoint_id and not assign.inputs:
                self.beat(stream)  # the host's next message is the restored watermark, if any (15.5)
            else:
                self._hand_over()

    def _hand_over(self) -> None:
        """Passes the assignment to the slot."""
        if self._assigned is not None:
            (stream, body), self._assigned = self._assigned, None
            self.notify(stream, "assign", body)

    def _fenced(self, fenced: pb.Fenced) -> bool:
        """Reports whether the current attempt has ended (7.3). Attempt numbers increase, so a lower number is outdated."""
        held = self.held.attempt
        if not held or 0 < fenced.attempt < held:
            return False
        if fenced.attempt == held:
            raise Leave("the attempt has a fencing token that this process does not hold")
        self.release(held)
        return True

    def _discover(self, stream: Stream, ask: pb.DiscoverSplits) -> None:
        """Answers DiscoverSplits, which may block for as long as the external system is down (4.1)."""
        source = self.sources.get(ask.operator_uid)
        if source is None:
            self.log.error("a node asked for the partitions of the source %s, which this program does not have", ask.operator_uid)
            return
        found = pb.SplitsFound(operator_uid=ask.operator_uid, request_id=ask.request_id)
        try:
            splits = source.discover(ask, stream.ended)
            if splits is None:
                return
            found.splits.extend(splits)
            found.sought = ask.HasField("sought")
        except Exception as error:
            self.log.error("the partitions of the source %s were not found: %s", ask.operator_uid, error)
            reason = getattr(error, "reason", errors.ERROR_REASON_EXTERNAL)
            found.error.CopyFrom(errors.Error(reason=reason, message=str(error), metadata=getattr(error, "metadata", {})))
        found.created_topics.extend(source.created_topics())
        stream.send(pb.OperatorMessage(splits_found=found))


ENDS = ("assign", "revoke", "fenced", "lost", "job_ended")  # events after which no attempt continues


class Inbox:
    """The events that other threads send to the processing thread, which checks `events` after each record."""

    def __init__(self) -> None:
        self.events: deque[tuple[Stream | None, str, Any]] = deque()
        self.inputs: deque[Any] = deque()  # inputs and watermarks from other subtasks, limited by the host
        self.wake = threading.Event()
        self._ended = math.inf  # when the first unhandled event that ends an attempt arrived

    def put(self, stream: Stream | None, kind: str, body: Any = None) -> None:
        if kind in ("input", "watermark"):  # not an event: events are handled ahead of waiting records
            self.inputs.append(body)
            self.wake.set()
            return
        if kind in ENDS and not self._has_end():
            self._ended = time.monotonic()
        self.events.append((stream, kind, body))
        self.wake.set()

    def _has_end(self) -> bool:
        return any(kind in ENDS for _, kind, _ in self.events.copy())

    def ignored(self) -> float:
        """Returns for how many seconds an attempt-ending event has gone unhandled because user code has not returned."""
        return time.monotonic() - self._ended if self._has_end() else 0.0
