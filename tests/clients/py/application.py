"""The Python clients as applications of lib/applications.py, which describes the input and output: application.py CLIENT BOOTSTRAP."""

import asyncio
import contextlib
import functools
import importlib
import os
import queue
import ssl
import sys
import threading

CLIENT, BOOTSTRAP = sys.argv[1:]
CA_FILE = os.environ.get("APPLICATION_CA_FILE")
MODES = {"defaults": {}, "idempotent": {"enable_idempotence": True}}


class Client:
    def __init__(self, package):
        self.lib, self.admin_lib = importlib.import_module(package), importlib.import_module(f"{package}.admin")
        self.producer, self.admin = functools.cache(self.new_producer), functools.cache(self.new_admin)
        self.common = {"bootstrap_servers": BOOTSTRAP.split(",")}
        if CA_FILE:
            self.common |= {"security_protocol": "SSL", "ssl_context": ssl.create_default_context(cafile=CA_FILE)}

    def wait(self, result):
        return result

    def send(self, mode, topic, value):
        self.write(self.producer(**MODES[mode]), topic, value.encode())

    def transact(self, name, topic, value, group=None):
        producer = self.producer(transactional_id=name)
        self.wait(producer.begin_transaction())
        try:
            self.write(producer, topic, value.encode())
            if group:
                self.wait(producer.send_offsets_to_transaction(*self.offsets(topic, int(value), group)))
            self.wait(producer.commit_transaction())
        except Exception:
            self.wait(producer.abort_transaction())
            raise


class Librdkafka(Client):
    def __init__(self, package):
        super().__init__(package)
        self.common = {"bootstrap.servers": BOOTSTRAP} | ({"security.protocol": "SSL", "ssl.ca.location": CA_FILE} if CA_FILE else {})
        self.group_metadata = functools.cache(self.new_group_metadata)

    def new_producer(self, **settings):
        producer = self.lib.Producer(self.common | {key.replace("_", "."): value for key, value in settings.items()})
        if "transactional_id" in settings:
            producer.init_transactions()
        return producer

    def new_admin(self):
        return self.admin_lib.AdminClient(self.common)

    def new_consumer(self, group):
        return self.lib.Consumer(self.common | {"group.id": group, "auto.offset.reset": "earliest"})

    def write(self, producer, topic, value):
        reports = queue.Queue()
        producer.produce(topic, value, on_delivery=lambda error, _: reports.put(error))
        while reports.empty():
            producer.poll(0.1)
        if error := reports.get():
            raise self.lib.KafkaException(error)

    def new_group_metadata(self, group):
        with contextlib.closing(self.new_consumer(group)) as consumer:
            return consumer.consumer_group_metadata()

    def offsets(self, topic, offset, group):
        return [self.lib.TopicPartition(topic, 0, offset)], self.group_metadata(group)

    def consume(self, group, topic):
        consumer = self.new_consumer(group)
        consumer.subscribe([topic])
        while True:
            if error := consumer.poll().error():
                raise self.lib.KafkaException(error)

    def create(self, topic):
        self.admin().create_topics([self.admin_lib.NewTopic(topic, 2, 1)])[topic].result()

    def delete(self, topic):
        self.admin().delete_topics([topic])[topic].result()


class KafkaPython(Client):
    def new_producer(self, **settings):
        producer = self.lib.KafkaProducer(**self.common, **settings)
        if "transactional_id" in settings:
            producer.init_transactions()
        return producer

    def new_admin(self):
        return self.lib.KafkaAdminClient(**self.common)

    def write(self, producer, topic, value):
        producer.send(topic, value).get()

    def offsets(self, topic, offset, group):
        return {self.lib.TopicPartition(topic, 0): self.lib.OffsetAndMetadata(offset, "", -1)}, group

    def consume(self, group, topic):
        for _ in self.lib.KafkaConsumer(topic, group_id=group, auto_offset_reset="earliest", **self.common):
            pass

    def create(self, topic):
        self.admin().create_topics([self.admin_lib.NewTopic(topic, 2, 1)])

    def delete(self, topic):
        self.admin().delete_topics([topic])


class Aiokafka(Client):
    def __init__(self, package):
        super().__init__(package)
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def wait(self, result):
        return asyncio.run_coroutine_threadsafe(result, self.loop).result()

    async def started(self, kind, *args, **settings):
        client = kind(*args, **self.common, **settings)
        await client.start()
        return client

    def new_producer(self, **settings):
        return self.wait(self.started(self.lib.AIOKafkaProducer, **settings))

    def new_admin(self):
        return self.wait(self.started(self.admin_lib.AIOKafkaAdminClient))

    def write(self, producer, topic, value):
        self.wait(producer.send_and_wait(topic, value))

    def offsets(self, topic, offset, group):
        return {self.lib.TopicPartition(topic, 0): offset}, group

    def consume(self, group, topic):
        consumer = self.wait(self.started(self.lib.AIOKafkaConsumer, topic, group_id=group, auto_offset_reset="earliest"))
        while True:
            self.wait(consumer.getone())

    def create(self, topic):
        if error := self.wait(self.admin().create_topics([self.admin_lib.NewTopic(topic, 2, 1)])).topic_errors[0][1]:
            raise self.lib.errors.for_code(error)

    def delete(self, topic):
        if error := self.wait(self.admin().delete_topics([topic])).topic_error_codes[0][1]:
            raise self.lib.errors.for_code(error)


def call(client, number, name, *args):
    result = "ok"
    try:
        getattr(client, name)(*args)
    except Exception as e:
        result = repr(e)
    os.write(1, f"{number} {result}\n".encode())  # one write, as several threads report


def main():
    kinds = {"librdkafka": (Librdkafka, "confluent_kafka"), "kafka-python": (KafkaPython, "kafka"), "aiokafka": (Aiokafka, "aiokafka")}
    kind, package = kinds[CLIENT]
    client = kind(package)
    for line in sys.stdin:
        threading.Thread(target=call, args=(client, *line.split()), daemon=True).start()


if __name__ == "__main__":
    main()
