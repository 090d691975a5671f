"""confluent-kafka as a member of a share group, as cases/share_groups.py describes it."""

import client
from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


def share(bootstrap, topic, group, deliveries, props=None):
    seen = []
    config = {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}
    with ShareConsumer(config | (props or {})) as c:
        c.subscribe([topic])
        while len(seen) < deliveries:
            for m in c.poll(1):
                if m.error():
                    raise KafkaException(m.error())
                value = m.value().decode()
                seen.append([value, m.delivery_count()])
                c.acknowledge(m, AcknowledgeType[value.split()[0].upper()])
            for error in c.commit_sync().values():
                if error:
                    raise error
    return {"seen": seen}


client.serve({"share": share})
