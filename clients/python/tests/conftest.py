import os
import pathlib
import sys
import threading

import pytest

CLIENT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(CLIENT))
os.environ["HOLDFAST_TEST_INVARIANTS"] = "1"

from chains import Job  # noqa: E402
from fakekafka import FakeKafka, build  # noqa: E402
from host import Host, Operator  # noqa: E402


@pytest.fixture(autouse=True)
def no_job_outlives_its_test():
    """A job that is left running would go on calling librdkafka and gRPC during later tests, and while Python exits."""
    earlier = set(threading.enumerate())
    yield
    for thread in set(threading.enumerate()) - earlier:
        if thread.name == "holdfast-report":  # one for each running job
            thread.join(30)
            assert not thread.is_alive(), "a job of this test is still running"


@pytest.fixture(scope="session")
def broker_binary(tmp_path_factory):
    return build(tmp_path_factory.mktemp("broker"))


@pytest.fixture(scope="session")
def kafka(broker_binary):
    """One for all tests that want no mistakes of it."""
    broker = FakeKafka(broker_binary)
    yield broker
    broker.close()


@pytest.fixture
def fake(broker_binary):
    """Starts a Kafka that makes mistakes."""
    started = []

    def start(*flags):
        started.append(FakeKafka(broker_binary, *flags))
        return started[-1]

    yield start
    for broker in started:
        broker.close()


@pytest.fixture
def host():
    host = Host()
    yield host
    host.close()


@pytest.fixture
def start(host, kafka, request):
    """Starts the test operator on a topic that is named after the test."""
    started = []

    def start(*flags, **environment):
        started.append(Operator(host, kafka, request.node.name, *flags, **environment))
        return started[-1]

    yield start
    for operator in started:
        operator.close()


@pytest.fixture
def run(host, kafka, request):
    started = []

    def start(build, *records, written={}, **more):  # noqa: B006
        topic = request.node.name.replace("[", "-").replace("]", "").replace(" ", "-")
        kafka.write(topic, *records, **written)
        started.append(Job(host, kafka, topic, build, **more))
        return started[-1]

    yield start
    for one in started:
        one.env.stop()
        one.running.join(30)
