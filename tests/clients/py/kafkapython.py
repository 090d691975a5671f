"""kafka-python (pure Python) as producer, as consumer by assignment, and as a member of a group."""

import random
import signal
import time

from client import serve  # which lets the others find lib/
import kafkapython_admin
from kafka import ConsumerRebalanceListener, KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import KafkaError, KafkaTimeoutError
from lib import records
from member import Member


def produce(bootstrap, topic, codec, file, props=None):
    p = KafkaProducer(
        bootstrap_servers=bootstrap,
        compression_type=None if codec == "none" else codec,
        max_request_size=1_048_576,
        linger_ms=5,
        **(props or {}),
    )
    try:
        sent = [
            p.send(topic, key=r["k"], value=r["v"], partition=r["p"], timestamp_ms=r["t"], headers=r["h"])
            for r in records.read_input(file)
        ]
        p.flush(timeout=40)
        for future in sent:
            future.get(timeout=1)
    finally:
        p.close(timeout=5)
    return {"count": len(sent)}


def give_up(*_):
    """kafka-python 3.0.12 drops a transaction's request if its coordinator refuses the connection, and waits for the answer for ever."""
    raise KafkaTimeoutError("the transaction does not end")


def count(bootstrap, topic, group, name, partitions, upto, seconds):
    """As that of transactions.py."""
    end, rnd, restarts, at = time.monotonic() + seconds, random.Random(name), -1, {}
    parts = [TopicPartition(topic, k) for k in range(partitions)]
    signal.signal(signal.SIGALRM, give_up)
    while not at or min(at.values()) < upto:
        restarts += 1
        p = c = None
        try:
            p = KafkaProducer(bootstrap_servers=bootstrap, transactional_id=name, linger_ms=0, retry_backoff_ms=20)
            p.init_transactions()
            c = KafkaConsumer(bootstrap_servers=bootstrap, group_id=group, enable_auto_commit=False)
            at = {tp.partition: c.committed(tp) or 0 for tp in parts}
            while min(at.values()) < upto:
                next_at = {k: min(n + rnd.randrange(1, 8), upto) for k, n in at.items()}
                signal.alarm(15)
                p.begin_transaction()
                sent = [p.send(topic, str(i).encode(), partition=k) for k, n in at.items() for i in range(n, next_at[k])]
                offsets = {tp: OffsetAndMetadata(next_at[tp.partition], "", -1) for tp in parts}
                p.send_offsets_to_transaction(offsets, group)
                if rnd.random() < 0.25:
                    p.abort_transaction()
                    continue
                p.commit_transaction()
                for f in sent:
                    f.get(timeout=1)
                at = next_at
        except KafkaError:
            if time.monotonic() > end:
                raise
        finally:
            signal.alarm(0)
            if c:
                c.close()
            if p:
                p.close(timeout=1)
    return {"restarts": restarts}


def consume(bootstrap, topic, partitions, out, timeout_s):
    c = KafkaConsumer(
        bootstrap_servers=bootstrap, group_id=None, enable_auto_commit=False, auto_offset_reset="earliest"
    )
    parts = [TopicPartition(topic, p) for p in range(partitions)]
    end, count = time.monotonic() + timeout_s, 0
    try:
        c.assign(parts)
        c.seek_to_beginning(*parts)
        ends = c.end_offsets(parts)
        with open(out, "w", encoding="utf-8") as f:
            while any(c.position(tp) < ends[tp] for tp in parts):
                if time.monotonic() > end:
                    raise TimeoutError(f"timed out after {count} records")
                for batch in c.poll(timeout_ms=200).values():
                    for m in batch:
                        f.write(records.line(m.partition, m.offset, m.timestamp, m.key, m.value, m.headers) + "\n")
                        count += 1
    finally:
        c.close()
    return {"count": count}


MEMBER = Member()


class Listener(ConsumerRebalanceListener):
    def on_partitions_revoked(self, revoked):
        MEMBER.on_revoke()

    def on_partitions_assigned(self, assigned):
        MEMBER.on_assign([tp.partition for tp in assigned])


def member_start(bootstrap, group, topic, session_ms):
    c = KafkaConsumer(
        bootstrap_servers=bootstrap,
        group_id=group,
        enable_auto_commit=False,
        auto_offset_reset="earliest",
        session_timeout_ms=session_ms,
        heartbeat_interval_ms=300,
        fetch_max_wait_ms=100,
    )

    def poll():
        # kafka-python 3.0.12 loses a join that is answered just after poll() gave up on it: the member then neither
        # takes its assignment nor beats. So a poll lasts longer than a join does.
        read = [(m.partition, m.offset) for batch in c.poll(timeout_ms=1500).values() for m in batch]
        if read:
            c.commit()
        return read

    MEMBER.consumer, MEMBER.topic = c, topic
    c.partitions_for_topic(topic)  # else the first assignment is empty, and a second join follows at once
    c.subscribe([topic], listener=Listener())
    return MEMBER.start(poll, c.close)


def parts(partitions):
    return [TopicPartition(MEMBER.topic, p) for p in partitions]


def member_pause(partitions):
    return MEMBER.ask(lambda: MEMBER.consumer.pause(*parts(partitions)))


def member_resume(partitions):
    return MEMBER.ask(lambda: MEMBER.consumer.resume(*parts(partitions)))


def member_seek(time_ms):
    def seek():
        for tp, at in MEMBER.consumer.offsets_for_times({tp: time_ms for tp in parts(MEMBER.assigned)}).items():
            MEMBER.consumer.seek(tp, at.offset)

    return MEMBER.ask(seek)


serve(
    {
        "admin": kafkapython_admin.run,
        "produce": produce,
        "consume": consume,
        "count": count,
        "member_start": member_start,
        "member_state": MEMBER.state,
        "member_stop": MEMBER.stop,
        "member_pause": member_pause,
        "member_resume": member_resume,
        "member_seek": member_seek,
    }
)
