"""librdkafka with its default settings as the writer and a reader of lib/archive.py."""

import functools
import hashlib
import time

from client import serve  # which lets the others find lib/
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from lib import records

ROUNDS = 18


class Writer:
    """With `rounds`, its transactions last so many rounds. The last one is aborted, the one before committed, and so on."""

    def __init__(self, bootstrap, topic, rounds=0):
        own = {"transactional.id": f"{topic}-{rounds}", "transaction.timeout.ms": 900_000} if rounds else {"enable.idempotence": True}
        self.producer = Producer({"bootstrap.servers": bootstrap, **own})
        self.topic, self.rounds, self.delivered = topic, rounds, []
        self.producer.list_topics(topic, 120)  # or it finds the topic at its next scan, a second later

    def send(self, number, partitions, count, size):
        if self.rounds and number == 0:
            self.producer.init_transactions(120)
        if self.rounds and number % self.rounds == 0:
            self.producer.begin_transaction()
        for partition in range(partitions):
            for i in range(count):
                key = f"{self.rounds}/{number}/{partition}/{i}".encode()
                value = hashlib.sha256(key).hexdigest().encode() * (size // 64)
                # The report of a batch that was sent twice has the batch's last timestamp for all its records, with Kafka too.
                now = int(time.time() * 1000)
                self.producer.produce(self.topic, value, key, partition, on_delivery=functools.partial(self.report, now), timestamp=now)
        self.producer.flush(300)

    def report(self, timestamp, error, m):
        self.delivered.append((error, m, timestamp))

    def finish(self, number):
        """The records whose fate is now known, each with whether it is committed."""
        if self.rounds and (number + 1) % self.rounds:
            return []
        committed = not self.rounds or (ROUNDS - 1 - number) // self.rounds % 2 == 1
        if self.rounds:
            (self.producer.commit_transaction if committed else self.producer.abort_transaction)(120)
        done, self.delivered = self.delivered, []
        for error, _, _ in done:
            if error:
                raise KafkaException(error)
        return [(line(m, timestamp), committed) for _, m, timestamp in done]


def line(m, timestamp):
    return records.line(m.partition(), m.offset(), timestamp, m.key(), m.value(), [])


def write(bootstrap, topic, partitions, count, size):
    """Returns the records, and a time in their middle: all before it were acknowledged by then."""
    writers = [Writer(bootstrap, topic, rounds) for rounds in (0, 2, 6)]
    written, middle = [], 0
    for number in range(ROUNDS):
        if number == ROUNDS // 2:
            middle = int(time.time() * 1000) + 1
            time.sleep(0.003)
        for writer in writers:
            writer.send(number, partitions, count, size)
        written += [record for writer in writers for record in writer.finish(number)]
    if len(written) != ROUNDS * len(writers) * partitions * count:
        raise RuntimeError(f"only {len(written)} records were delivered")
    return {"written": written, "middle": middle}


def consume(bootstrap, topic, partitions, out, timeout_s, props, time_ms):
    c = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, **props})
    deadline, reading = time.monotonic() + timeout_s, set(range(partitions))
    try:
        starts = [TopicPartition(topic, p, time_ms or OFFSET_BEGINNING) for p in reading]
        c.assign(c.offsets_for_times(starts, timeout_s) if time_ms else starts)
        with open(out, "w", buffering=1, encoding="utf-8") as file:
            while reading:
                if time.monotonic() > deadline:
                    raise TimeoutError(f"no end of partitions {reading}")
                for m in c.consume(500, 0.05):
                    if m.error() is None:
                        print(line(m, m.timestamp()[1]), file=file)
                    elif m.error().code() == KafkaError._PARTITION_EOF:
                        reading.discard(m.partition())
                    else:
                        raise KafkaException(m.error())
    finally:
        c.close()


serve({"write": write, "consume": consume})
