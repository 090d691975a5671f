"""Python's clients through the doors of cases/logins.py: logins.py CLIENT."""

import asyncio
import json
import logging
import ssl
import sys
import time

HEARD = []  # some clients tell why a login failed to their log only


def confluent(door):
    from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

    errors = []
    conf = {"bootstrap.servers": door["bootstrap"], **door["librdkafka"], **door["oidc"], "error_cb": errors.append}
    p = Producer(conf)
    for value in door["values"]:
        p.produce(door["topic"], value.encode())
        while p.flush(0.1) and not errors:
            pass
        if errors:
            p.purge()
            raise KafkaException(errors[0])
        time.sleep(door["pause_ms"] / 1000)
    c = Consumer({**conf, "group.id": door["topic"], "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    c.assign([TopicPartition(door["topic"], 0, 0)])
    got = [m.value() for m in c.consume(len(door["values"]), 60)]
    c.close()
    return got


def settings(door, provider):
    conf = {"bootstrap_servers": door["bootstrap"], "security_protocol": door["protocol"]}
    if door["ca"]:
        conf["ssl_context"] = ssl.create_default_context(cafile=door["ca"])
    if door["cert"]:
        conf["ssl_context"].load_cert_chain(door["cert"], door["key"])
    if door["mechanism"]:
        conf |= {"sasl_mechanism": door["mechanism"], "sasl_oauth_token_provider": provider}
        conf |= {"sasl_plain_username": door["user"], "sasl_plain_password": door["password"]}
    return conf


def kafka_python(door):
    from kafka import KafkaConsumer, KafkaProducer, TopicPartition
    from kafka.errors import KafkaError
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        def token(self):
            return door["token"]

    # Refused, it goes on trying until its time is over: so it gets little, and more only if it has heard nothing by then.
    for patience_ms in (1000, 5000, 60_000) if door["password"] == "wrong" else (60_000,):
        try:
            p = KafkaProducer(**settings(door, Token()), bootstrap_timeout_ms=patience_ms)
            break
        except KafkaError as e:
            if patience_ms == 60_000 or "Authentication failed" in f"{e!r} {e.__cause__!r} {HEARD}":
                raise
    for value in door["values"]:
        p.send(door["topic"], value.encode()).get(60)
        time.sleep(door["pause_ms"] / 1000)
    p.close()
    c = KafkaConsumer(**settings(door, Token()), consumer_timeout_ms=60_000, auto_offset_reset="earliest", fetch_max_wait_ms=10)
    c.assign([TopicPartition(door["topic"], 0)])
    got = [next(c).value for _ in door["values"]]
    c.close()
    return got


async def aiokafka(door):
    from aiokafka import AIOKafkaConsumer, AIOKafkaProducer
    from aiokafka.abc import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        async def token(self):
            return door["token"]

    async with AIOKafkaProducer(**settings(door, Token())) as p:
        for value in door["values"]:
            await p.send_and_wait(door["topic"], value.encode())
    async with AIOKafkaConsumer(door["topic"], **settings(door, Token()), auto_offset_reset="earliest", fetch_max_wait_ms=10) as c:
        return [(await asyncio.wait_for(c.getone(), 60)).value for _ in door["values"]]


class Ear(logging.Handler):
    def emit(self, record):
        HEARD.append(record.getMessage())


def main():
    client = {"confluent": confluent, "kafka-python": kafka_python, "aiokafka": lambda d: asyncio.run(aiokafka(d))}[sys.argv[1]]
    logging.getLogger().addHandler(Ear())
    for line in sys.stdin:
        HEARD.clear()
        try:
            answer = {"ok": True, "values": [v.decode() for v in client(json.loads(line))]}
        except Exception as e:
            answer = {"ok": False, "error": f"{e!r} {e.__cause__!r} {set(HEARD)}"}
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
