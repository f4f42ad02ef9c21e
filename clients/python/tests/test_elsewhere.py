"""Jobs of several programs (docs/internals/protocol.md, 14.9): the test is the node between them, and the other program."""

import asyncio
import contextlib
import dataclasses
import json
import threading

import pytest
from chains import HASH, edge, heard, keys_of, put_out
from timenode import EVENT, TimeNode

import holdfast as hf
from holdfast._proto import job_pb2 as job
from holdfast._proto import operator_pb2 as pb
from holdfast.engine.edgecodec.abroad import Abroad, settled

FORWARD = job.PARTITIONING_FORWARD


@dataclasses.dataclass
class Payment:
    account: str
    amount: float


def column(cells):
    return {"value_lengths": [len(cell) + 1 for cell in cells], "values": b"".join(cells)}


def batch(keys, values):
    return pb.OutputBatch(
        key_lengths=[len(key) + 1 for key in keys], keys=b"".join(keys), timestamps_ms=[0] * len(keys), **column(values)
    )


def test_program_of_the_job_sends_values_and_keys_that_others_read(run):
    def build(env, source, results):
        payments = env.from_source(source, lambda record: Payment(record.value().decode(), -0.0))
        keyed = payments.key_by(lambda payment: payment.amount)
        scores = keyed.elsewhere("scorer", Payment, float, [hf.ValueStateDescriptor("seen", int)], key_type=float, timers=True)
        scores.map(results.put, uid="out")

    running = run(build, "é", streams=1)
    spec = {operator.uid: operator for operator in running.host.submitted.get(timeout=30).spec.operators}
    scorer = spec["scorer"]
    assert (scorer.elsewhere.input_type, scorer.elsewhere.output_type, scorer.inputs[0].key_type) == ("json", "float64", "float64")
    assert [state.name for state in scorer.states] == ["seen", "$event-time", "$processing-time"]
    assert spec["source"].HasField("watermarks")
    stream = running.assign("source", outputs=[edge(3, "scorer", "source")])
    assert "scorer" not in stream.hello.operator_uids and "scorer-output" in stream.hello.operator_uids
    moved = put_out(stream, 1)
    assert json.loads(moved.values) == {"account": "é", "amount": -0.0} and keys_of(moved) == [bytes(8)]
    stream.end()
    stream = running.assign("scorer-output", inputs=[edge(4, "scorer-output", "scorer", FORWARD)])
    stream.send(input=dict(input_seq=1, edge_id=4, batch=batch([b""], [b"\0\0\0\0\0\0\xf8\x3f"])))
    running.put_out(1.5)


@pytest.fixture
def attach(host):
    """Starts a program that attaches a function to the scorer of a job, and assigns it to the first stream."""
    started = []

    def start(define, takes=dict, gives=dict, key_type="string", streams=1, states={"seen": 7}, **more):  # noqa: B006
        scorer = job.Operator(uid="scorer", inputs=[dict(operator_uid="in", partitioning=HASH, key_type=key_type)])
        host.wanted.jobs.add(job_id="1" * 32, generation=1, streams=streams, operators=[scorer])
        env = hf.StreamExecutionEnvironment(host.address)
        attached = env.attach("payments")
        define(attached.operator("scorer", takes, gives))

        def work():
            with contextlib.suppress(hf.StoppedError):
                attached.execute()

        thread = threading.Thread(target=work, daemon=True)
        thread.start()
        started.append((env, thread))
        stream = host.stream()
        stream.token = 10
        stream.send(assign=dict(
            attempt=10, operator_uid="scorer", parallelism=1, max_parallelism=128, key_group_end=128, checkpoints_enabled=True,
            inputs=[edge(3, "scorer", "in")], outputs=[edge(4, "scorer-output", "scorer", FORWARD)],
            state_ids=[dict(operator_uid="scorer", state_name=name, id=n) for name, n in states.items()], **more,
        ))
        return stream

    yield start
    for env, thread in started:
        env.stop()
        thread.join(30)


def test_attached_function_has_timers_and_passes_time_on(host, attach):
    class Remind(hf.ProcessFunction):
        time_domains = (hf.TimeDomain.EVENT_TIME,)

        def process_element(self, payment, ctx):
            ctx.timer_service().register_event_time_timer(50)

        def on_timer(self, timestamp, ctx):
            yield ctx.get_current_key()

    stream = attach(lambda operator: operator.process(Remind()), str, int, "int64", states={"$event-time": EVENT}, event_time=True)
    stream.send(input=dict(input_seq=1, edge_id=3, batch=batch([(7).to_bytes(8, "little")], [b"a"])))
    node = TimeNode(stream)
    node.watermark(49)
    stream.send(watermark=dict(time_ms=50))
    moved = node.wait("sink_output").batch
    assert (moved.values, list(moved.timestamps_ms)) == ((7).to_bytes(8, "little"), [50])
    assert node.wait("watermark_passed").time_ms == 50


def test_attached_function_has_the_keys_and_the_state_of_the_job(host, attach):
    class Number(hf.ProcessFunction):
        def open(self, ctx):
            self.seen = ctx.get_state(hf.ValueStateDescriptor("seen", int, default=0))

        def process_element(self, payment, ctx):
            self.seen.update(self.seen.value() + 1)
            yield f"{payment.account} {ctx.get_current_key()} {self.seen.value()}"

    stream = attach(lambda operator: operator.process(Number()), Payment, str, key_type="int64")
    (wanted,) = host.attached.get(timeout=30).operators
    assert (wanted.types.input_type, wanted.types.output_type, wanted.states[0].type) == ("json", "string", "int64")
    assert stream.hello.operator_uids == ["scorer"]
    keys, value = [n.to_bytes(8, "little") for n in (7, 8, 7)], b'{"account":"a","amount":1}'
    stream.send(input=dict(input_seq=1, edge_id=3, batch=batch(keys, [value] * 3)))
    stream.answer_absent(stream.expect("get"))
    assert stream.expect("input_processed").through_input_seq == 1
    moved = put_out(stream, 3, edge=4)
    assert (moved.values, list(moved.key_lengths)) == (b"a 7 1a 8 1a 7 2", [0, 0, 0])


def test_coroutines_run_at_the_same_time_and_keep_the_order(attach):
    together, most = 0, 0

    async def score(payment):
        nonlocal together, most
        together += 1
        most = max(most, together)
        while most < 100:  # no call ends before the capacity is used
            await asyncio.sleep(0.01)
        await asyncio.sleep(0.05 if payment["n"] % 2 else 0.01)
        together -= 1
        return payment["n"]

    stream = attach(lambda operator: operator.map(score), dict, int)
    values = [b'{"n":%d}' % n for n in range(250)]
    stream.send(input=dict(input_seq=1, edge_id=3, batch=batch([b"k"] * 250, values)))
    values = b""
    while len(values) < 2000:
        values += stream.received.get(timeout=30).sink_output.batch.values
    assert [int.from_bytes(values[i : i + 8], "little") for i in range(0, 2000, 8)] == list(range(250))
    assert most == 100


def test_barrier_does_not_wait_for_all_calls_of_a_batch(attach):
    first, others = threading.Event(), threading.Event()

    async def score(payment):
        while not (first if payment["n"] < 100 else others).is_set():
            await asyncio.sleep(0.01)
        return payment["n"]

    stream = attach(lambda operator: operator.map(score), dict, int)
    stream.send(input=dict(input_seq=1, edge_id=3, batch=batch([b"k"] * 200, [b'{"n":%d}' % n for n in range(200)])))
    stream.send(barrier=dict(checkpoint_id=1))
    heard(stream)
    first.set()
    assert stream.expect("barrier_passed").input_record == 0
    others.set()
    stream.expect("checkpoint_ready")


@pytest.mark.parametrize("value, text", [
    ((1, 2), "[1,2]"), ({"a": None}, '{"a":null}'), (Payment("a", 1.5), '{"account":"a","amount":1.5}'), ({1: {2}}, '{"1":[2]}'),
])
def test_json_for_others_is_plain(value, text):
    assert Abroad("scorer", dict).hold(value).decode() == text


@pytest.mark.parametrize("value", [float("nan"), [float("inf")], {"a": object()}, lambda: 1])
def test_what_has_no_json_is_refused_with_the_operator(value):
    with pytest.raises(TypeError, match="the output of operator 'scorer' goes to another program, and this .* cannot be encoded as JSON"):
        Abroad("scorer", dict).hold(value)


def test_keys_have_the_type_that_is_declared():
    assert str(settled(float, float)("-0")) == "0.0" and settled(lambda _: True, int)("") == 1
    for type_, key in (float, float("nan")), (str, 5), (int, "5"):
        with pytest.raises((TypeError, ValueError)):
            settled(lambda _, key=key: key, type_)("")
    with pytest.raises(hf.JobProgramError, match="keys that another program reads must be str"):
        settled(tuple, tuple)
    env = hf.StreamExecutionEnvironment("127.0.0.1:1")
    stream = env.from_source(hf.KafkaSource("in", {"bootstrap.servers": "127.0.0.1:1"}))
    with pytest.raises(hf.JobProgramError, match="operator 'scorer' runs in another program, which needs the type of the keys"):
        stream.key_by(lambda value: value).elsewhere("scorer", str, str)
