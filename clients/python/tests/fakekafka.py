"""A fake Kafka as a process (tests/broker), which makes the mistakes that a test asks for."""

import pathlib
import subprocess

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewPartitions, NewTopic

SOURCE = pathlib.Path(__file__).parent / "broker"
WAIT = 30  # s


def build(folder):
    subprocess.run(["go", "build", "-o", folder / "broker", "."], cwd=SOURCE, check=True)
    return folder / "broker"


class FakeKafka:
    def __init__(self, binary, *flags):
        self.process = subprocess.Popen([binary, *flags], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.address = self.process.stdout.readline().strip()
        self.properties = {"bootstrap.servers": self.address, "log_level": 0}
        self.admin = AdminClient(self.properties)

    def do(self, *command):
        """A command of tests/broker."""
        print(*command, file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline().strip()
        assert answer == "ok" or answer.isdecimal(), answer
        return answer

    def fault(self, kind, error, count=-1, top=False):
        self.do("fault", kind, error, count, str(top).lower())

    def create(self, topic, partitions=1, **config):
        config = {name.replace("_", "."): str(value) for name, value in config.items()}
        self._done(self.admin.create_topics([NewTopic(topic, partitions, 1, config=config)]))

    def delete(self, topic):
        self._done(self.admin.delete_topics([topic]))

    def add_partitions(self, topic, count):
        self._done(self.admin.create_partitions([NewPartitions(topic, count)]))

    def delete_records(self, topic, before, partition=0):
        self._done(self.admin.delete_records([TopicPartition(topic, partition, before)]))

    @staticmethod
    def _done(futures):
        for future in futures.values():
            future.result(WAIT)

    def write(self, topic, *records, partition=0, **more):
        producer = Producer(self.properties)
        for record in records:
            producer.produce(topic, record, partition=partition, **more)
        assert producer.flush(WAIT) == 0

    def open_transaction(self, topic, *records):
        """Records of a transaction that nobody ends, while what is returned lives."""
        producer = Producer(self.properties | {"transactional.id": "open"})
        producer.init_transactions(WAIT)
        producer.begin_transaction()
        for record in records:
            producer.produce(topic, record, partition=0)
        assert producer.flush(WAIT) == 0
        return producer

    def commit(self, group, topic, offset):
        consumer = Consumer(self.properties | {"group.id": group})
        consumer.commit(offsets=[TopicPartition(topic, 0, offset)], asynchronous=False)
        consumer.close()

    def read(self, topic, count=None):
        """The first records of a topic, as they come from its partitions; without a count all."""
        consumer = Consumer(self.properties | {"group.id": "test"})
        partitions = consumer.list_topics(topic, WAIT).topics[topic].partitions
        consumer.assign([TopicPartition(topic, partition, 0) for partition in partitions])
        if count is None:
            count = sum(consumer.get_watermark_offsets(TopicPartition(topic, partition), WAIT)[1] for partition in partitions)
        records = []
        while len(records) < count:
            record = consumer.poll(WAIT)
            assert record is not None, f"{topic} has {len(records)} of {count} records"
            records.append(record)
        consumer.close()
        return records

    def stop(self):
        """Ends it in order, so that its folder is whole."""
        self.process.stdin.close()
        self.process.wait()

    def close(self):
        self.admin = None  # destroys the client first, so that it does not handle a lost connection while it terminates
        self.process.kill()
        self.process.wait()
