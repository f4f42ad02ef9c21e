"""The token of a program."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
import pytest

import holdfast as hf
from holdfast.engine.transport import nodes


@pytest.fixture(autouse=True)
def clean(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("TOKEN", "TOKEN_FILE", "TLS_CA_FILE", "TLS_CERT_FILE", "TLS_KEY_FILE", "TLS_SERVER_NAME"):
        monkeypatch.delenv(f"HOLDFAST_{name}", raising=False)


@pytest.fixture
def echo() -> Iterator[str]:
    """The address of a server that answers with the header that came."""

    def answer(_: Any, context: grpc.ServicerContext) -> Iterator[bytes]:
        yield dict(context.invocation_metadata()).get("authorization", "").encode()

    server = grpc.server(ThreadPoolExecutor(2), [grpc.method_handlers_generic_handler("a", {"b": grpc.stream_stream_rpc_method_handler(answer)})])
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    yield f"127.0.0.1:{port}"
    server.stop(None)


def test_file_is_read_again_for_each_kind_of_call(echo: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    file = tmp_path / "token"
    file.write_text("\ufefffirst\r\n", "utf-8")
    monkeypatch.setenv("HOLDFAST_TOKEN_FILE", str(file))
    with nodes.find([echo]).connect(echo) as channel:
        assert channel.unary_unary("/a/b").future(b"", timeout=60).result() == b"Bearer first"
        file.write_text("second\n")
        assert list(channel.stream_stream("/a/b")(iter([b""]))) == [b"Bearer second"]
        file.unlink()
        assert list(channel.unary_stream("/a/b")(b"")) == [b"Bearer second"]
        assert channel.stream_unary("/a/b")(iter([b""])) == b"Bearer second"


@pytest.mark.parametrize("address", ["node.invalid:1", "192.0.2.1:1", "localhost.invalid:1", "unix.invalid:1"])
def test_token_stays_on_this_machine_without_tls(address: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_TOKEN", "secret")
    with pytest.raises(hf.JobProgramError, match="is not sent to"):
        nodes.find(["localhost:1", "unix:///s", "[::1]:1", address])


def test_node_that_is_learned_later_gets_no_token_in_plaintext(echo: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOLDFAST_TOKEN", "secret")
    found, plain = nodes.find([echo]), grpc.insecure_channel
    monkeypatch.setattr(grpc, "insecure_channel", lambda _, options: plain(echo, options))
    with found.connect("node.invalid:1") as channel:
        assert channel.unary_unary("/a/b")(b"", timeout=60) == b""


@pytest.mark.parametrize("variables, message", [
    (dict(HOLDFAST_TOKEN="secret", HOLDFAST_TOKEN_FILE="file"), "both HOLDFAST_TOKEN and HOLDFAST_TOKEN_FILE"),
    (dict(HOLDFAST_TOKEN_FILE="no such file"), "HOLDFAST_TOKEN_FILE: .*no such file"),
    (dict(HOLDFAST_TOKEN="secret\nsecond line"), "HOLDFAST_TOKEN has no token"),
])
def test_bad_settings_are_named(variables: dict[str, str], message: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with pytest.raises(hf.JobProgramError, match=message) as raised:
        nodes.find(["localhost:1"])
    assert "secret" not in str(raised.value)
