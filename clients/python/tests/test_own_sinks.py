"""The programs of examples/own_sinks store a batch once, however often it is delivered."""

import getpass
import json
import os
import pathlib
import re
import runpy
import shutil
import socket
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.error import HTTPError
from urllib.parse import parse_qs, urlsplit

import pymysql
import pytest

import holdfast as hf

ORDERS = [{"customer": "Zoë O'Neil %s", "amount": "12.50"}, {"customer": "ada", "amount": "0.01"}]
FIRST = hf.Committed(ORDERS, "job/sink/all/1", "job/sink/all", 1)
SECOND = replace(FIRST, id="job/sink/all/2", position=2)  # equal values, but other orders


def example(name, monkeypatch):
    """Runs a program up to the submission of its job, and returns its globals."""
    monkeypatch.setattr(hf.StreamExecutionEnvironment, "execute", hf.StreamExecutionEnvironment.job_spec)
    return runpy.run_path(str(pathlib.Path(__file__).parents[1] / f"examples/own_sinks/to_{name}.py"), run_name="__main__")


def as_service(request, body):
    return request.headers["Idempotency-Key"], json.loads(body)


def as_clickhouse(request, body):
    settings = parse_qs(urlsplit(request.path).query)
    assert settings["query"] == ["INSERT INTO orders FORMAT JSONEachRow"]
    return settings["insert_deduplication_token"][0], list(map(json.loads, body.splitlines()))


@pytest.mark.parametrize(("name", "variable", "parse"), [("http", "ORDERS_URL", as_service), ("clickhouse", "CLICKHOUSE_URL", as_clickhouse)])
def test_mock_server_stores_a_repeated_batch_once(name, variable, parse, monkeypatch):
    stored, statuses = {}, [504, 200, 200, 200]  # the first answer is lost after the batch is stored

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            stored.setdefault(*parse(self, self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(statuses.pop(0))
            self.end_headers()

    store = example(name, monkeypatch)["store"]
    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        monkeypatch.setenv(variable, f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setenv("no_proxy", "127.0.0.1")
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        try:
            with pytest.raises(HTTPError):
                store(FIRST)
            for batch in FIRST, SECOND, FIRST:
                store(batch)
        finally:
            server.shutdown()
    assert list(stored.values()) == [ORDERS, ORDERS]


@pytest.fixture
def mariadb(tmp_path, monkeypatch):
    """Starts a server with an empty database, and returns a cursor."""
    program = shutil.which("mariadbd", path=os.environ["PATH"] + ":/usr/sbin")
    if not program:
        pytest.fail("MariaDB is not installed: apt-get install mariadb-server-core")
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    (tmp_path / "shop").mkdir()
    (options := tmp_path / "shop.cnf").write_text(f"[client]\nhost=127.0.0.1\nport={port}\nuser=test\ndatabase=shop\n")
    monkeypatch.setenv("MYSQL_OPTIONS", str(options))
    command = [
        program, "--no-defaults", f"--datadir={tmp_path}", f"--user={getpass.getuser()}", "--bind-address=127.0.0.1", f"--port={port}",
        "--socket=socket", "--skip-grant-tables", f"--secure-file-priv={tmp_path}", "--innodb-log-file-size=4M",
    ]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as server:
        watchdog = threading.Timer(60, server.kill)
        watchdog.start()
        try:
            log = ""
            while "ready for connections" not in log:
                log += server.stderr.readline() or pytest.fail(f"MariaDB has not started:\n{log}")
            with pymysql.connect(host="127.0.0.1", port=port, user="test", database="shop", autocommit=True) as db:
                yield db.cursor()
        finally:
            watchdog.cancel()
            server.kill()


def test_mariadb_stores_a_repeated_batch_once(mariadb, monkeypatch):
    program = example("mysql", monkeypatch)
    for statement in re.findall("CREATE TABLE .*;", program["__doc__"]):
        mariadb.execute(statement)
    store = program["store"]
    store(FIRST)
    mariadb.execute("RENAME TABLE orders TO away")
    with pytest.raises(pymysql.ProgrammingError):  # must not advance the position
        store(SECOND)
    mariadb.execute("RENAME TABLE away TO orders")
    with ThreadPoolExecutor() as pool:
        list(pool.map(store, [SECOND, SECOND, FIRST, SECOND]))
    store(replace(FIRST, sink="next/sink/all"))
    mariadb.execute("SELECT customer, amount FROM orders")
    assert [{"customer": customer, "amount": str(amount)} for customer, amount in mariadb] == 3 * ORDERS
