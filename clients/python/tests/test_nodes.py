"""Which cluster a program talks to, and what it says where nobody answers."""

import contextlib
import json
import logging
import os
import signal
import socket
import subprocess
import sys
import threading
import time

import grpc
import pytest
from host import DEADLINE, Host

import holdfast as hf
from holdfast.engine.transport import nodes

PROGRAM = """
import sys
import holdfast as hf
env = hf.StreamExecutionEnvironment()
env.from_source(hf.KafkaSource("words", {"bootstrap.servers": sys.argv[1]})).print()
env.execute("waiting")
"""


@pytest.fixture(autouse=True)
def home(monkeypatch, tmp_path):
    """A configuration directory of its own, and no variable of this client."""
    for name in [name for name in os.environ if name.startswith("HOLDFAST_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr(sys, "platform", "linux")
    return tmp_path


@pytest.fixture
def local(home):
    def write(content):
        file = home / "holdfast" / "local.json"
        file.parent.mkdir(exist_ok=True)
        file.write_text(content if isinstance(content, str) else json.dumps(content))

    return write


def test_default_address_where_nothing_is_set():
    found = nodes.find([])
    assert found.known == ["127.0.0.1:7070"]
    assert found.silent(found.known[0], "refused").startswith("no address was set; trying 127.0.0.1:7070, where no Holdfast node answers: refused. ")


def test_current_local_cluster_is_used(local):
    local(dict(version=1, dir="/hf", addresses=["127.0.0.1:4001", "[::1]:4002"]))
    found = nodes.find([])
    assert found.known == ["127.0.0.1:4001", "[::1]:4002"]
    assert "trying 127.0.0.1:4001, [::1]:4002 (the local cluster in /hf)" in found.silent("", "refused")
    assert "`holdfast cluster start --dir /hf`" in found.silent("", "refused")


def test_given_address_weighs_more_than_the_local_cluster(local, monkeypatch):
    local(dict(version=1, dir="/hf", addresses=["127.0.0.1:4001"]))
    monkeypatch.setenv("HOLDFAST_ADDRESS", "127.0.0.2:1, 127.0.0.3:2")
    assert nodes.find(hf.StreamExecutionEnvironment()._addresses).known == ["127.0.0.2:1", "127.0.0.3:2"]
    assert nodes.find(hf.StreamExecutionEnvironment("127.0.0.4:3")._addresses).known == ["127.0.0.4:3"]


@pytest.mark.parametrize("content", [
    "{", "[]", dict(version=2, dir="/hf", addresses=["127.0.0.1:4001"]), dict(version=1, dir="/hf"),
    dict(version=1, dir="/hf", addresses=[7]), dict(version=1, addresses=["127.0.0.1:4001"]), dict(version=1, dir="/hf", addresses=["localhost"]),
    dict(version=1, dir="/hf", addresses=["127.0.0.1:4001", "192.0.2.1:4001"]), dict(version=1, dir="/hf", addresses=["node.example:4001"]),
    dict(version=1, dir="hf", addresses=["127.0.0.1:4001"]), dict(version=1, dir="/hf", addresses=[]),
    dict(version=1, dir="/hf", addresses=["127.0.0.1:4001"], tls_ca="/no/such/ca.crt"),
])
def test_file_that_cannot_be_used_is_ignored_with_one_warning(local, content, caplog):
    local(content)
    assert nodes.find([]).known == ["127.0.0.1:7070"]
    (record,) = caplog.records
    assert record.levelno == logging.WARNING and "local.json is ignored: " in record.getMessage()


def test_tls_of_the_local_cluster(local, home, monkeypatch):
    files = {name: str(home / name) for name in ("tls_ca", "tls_cert", "tls_key")}
    for file in files.values():
        open(file, "w").close()
    local(dict(version=1, dir="/hf", addresses=["127.0.0.1:4001"], **files, tls_server_name="n1"))
    assert nodes.find([])._tls == nodes.Tls(*files.values(), "n1")
    monkeypatch.setenv("HOLDFAST_TLS_CA_FILE", "other.crt")
    assert nodes.find([])._tls == nodes.Tls("other.crt")


@pytest.mark.parametrize("platform, variables, want", [
    ("linux", dict(HOME="/me"), "/me/.config/holdfast/local.json"),
    ("darwin", dict(HOME="/me", XDG_CONFIG_HOME="/other"), "/me/Library/Application Support/holdfast/local.json"),
    ("win32", dict(APPDATA="/roaming"), "/roaming/holdfast/local.json"),
    ("linux", {}, None),
])
def test_configuration_directory_is_that_of_go(monkeypatch, platform, variables, want):
    for name in ("HOME", "XDG_CONFIG_HOME", "APPDATA"):
        monkeypatch.delenv(name, raising=False)
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    monkeypatch.setattr(sys, "platform", platform)
    found = nodes._local_file()
    assert found == want or str(found) == want


@pytest.mark.parametrize("address, text", [
    ("localhost", 'the address "localhost" has no port; write it as host:port'),
    ("localhost:http", 'the address "localhost:http" has no port from 1 to 65535; write it as host:port'),
    ("localhost:0", 'the address "localhost:0" has no port from 1 to 65535'),
])
def test_address_without_a_port_is_refused(monkeypatch, address, text):
    monkeypatch.setenv("HOLDFAST_ADDRESS", f"127.0.0.1:1,{address}")
    with pytest.raises(hf.JobProgramError, match=text):
        hf.StreamExecutionEnvironment()


@pytest.mark.parametrize("listening", [False, True])
def test_program_says_what_it_tries_and_ctrl_c_ends_it(local, kafka, listening):
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        if listening:  # something that is no node, and says nothing
            server.listen()
        port = server.getsockname()[1]
        local(dict(version=1, dir="/hf", addresses=[f"127.0.0.1:{port}"]))
        environment = os.environ | {"PYTHONPATH": os.pathsep.join(sys.path)}
        program = subprocess.Popen([sys.executable, "-c", PROGRAM, kafka.address], stderr=subprocess.PIPE, text=True, env=environment)
        line = program.stderr.readline()
        assert f"no address was set; trying 127.0.0.1:{port} (the local cluster in /hf)" in line
        program.send_signal(signal.SIGINT)
        rest = program.stderr.read()
        assert (program.wait(DEADLINE), "Traceback" in rest) == (130, False), rest


def test_slots_take_turns():
    known = ["a:1", "b:1", "c:1"]
    shared = nodes.Nodes(known, nodes.Tls())
    turns = [shared.turn("process") for _ in range(12)]
    assert [sum(first == i for first, _ in turns) for i in range(3)] == [4, 4, 4]
    # Those of one node go on to both others.
    assert all(sum(turn == (i, step) for turn in turns) == 2 for i in range(3) for step in (1, -1))


def test_slots_of_a_small_job_start_at_one_node_in_all_processes():
    firsts = set()
    for process in "abcdef":
        shared = nodes.Nodes(["a:1", "b:1", "c:1"], nodes.Tls())
        shared.group_slots("job", nodes.SMALL_JOB)
        firsts |= {shared.home(process), *(shared.turn(process)[0] for _ in range(nodes.SMALL_JOB))}
    assert len(firsts) == 1


def test_slots_of_a_larger_job_take_turns_in_groups():
    shared = nodes.Nodes(["a:1", "b:1", "c:1"], nodes.Tls())
    shared.group_slots("job", 12)
    firsts = [shared.turn("process")[0] for _ in range(12)]
    assert firsts == [(shared.home("process") + slot // nodes.GROUP_SLOTS) % 3 for slot in range(12)]
    shared.spread_slots()
    assert {shared.turn("process")[0] for _ in range(3)} == {0, 1, 2}


@pytest.mark.parametrize(
    ("sources", "large_state", "streams"), [(1, False, [0, 2]), (1, True, [1, 1]), (2, False, [1, 1])],
    ids=["edges", "large state", "no edges"],
)
def test_only_slots_that_exchange_records_start_together(kafka, sources, large_state, streams):
    hosts = Host(), Host()
    for host in hosts:
        host.answer.streams = 2
        host.answer.large_state = large_state
        host.answer.spec.operators.add(uid="source", parallelism=sources)
        host.answer.spec.operators.add(uid="print", parallelism=1).inputs.add(operator_uid="source")
    env = hf.StreamExecutionEnvironment(*(host.address for host in hosts))
    env.from_source(hf.KafkaSource("words", {"bootstrap.servers": kafka.address})).print()

    def execute():
        with contextlib.suppress(hf.StoppedError):
            env.execute("together")

    running = threading.Thread(target=execute, daemon=True)
    running.start()
    try:
        until = time.monotonic() + DEADLINE
        while sum(len(host.all) for host in hosts) < 2 and time.monotonic() < until:
            time.sleep(0.02)
        assert sorted(len(host.all) for host in hosts) == streams
    finally:
        env.stop()
        running.join(DEADLINE)
        for host in hosts:
            host.close()


def test_nodes_are_reached_past_the_proxy(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        for name in ("http_proxy", "https_proxy", "grpc_proxy"):
            monkeypatch.setenv(name, f"http://127.0.0.1:{proxy.getsockname()[1]}")
        monkeypatch.setenv("no_proxy", "")
        with nodes.Nodes([], nodes.Tls()).connect("127.0.0.1:1") as channel, pytest.raises(grpc.FutureTimeoutError):
            grpc.channel_ready_future(channel).result(timeout=1)
        proxy.settimeout(0)
        with pytest.raises(BlockingIOError):
            proxy.accept()


def test_the_agent_of_the_machine_is_at_its_socket():
    path = "unix:///run/holdfast/socket"
    beside = nodes.find([path])
    assert beside.meant("127.0.0.1:7070", "n1.example.com:7070") == path
    assert beside.meant("n2.example.com:7070", "n1.example.com:7070") == "n2.example.com:7070"
    assert beside.meant("127.0.0.1:7072", "127.0.0.1:7071") == beside.meant("127.0.0.1:7072", path) == "127.0.0.1:7072"
    assert nodes.find(["n1.example.com:7070"]).meant("127.0.0.1:7070", "n1.example.com:7070") == "127.0.0.1:7070"
