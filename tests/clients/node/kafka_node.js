'use strict';
// kafka-node with its default settings: kafka_node.js MODULES BOOTSTRAP TOPIC COUNT [SENDS]
// A member of the default group joins. Then SENDS, a JSON list of payloads, is produced. The member reads COUNT records,
// commits and leaves, and the records are printed as JSON.

const { createRequire } = require('module');
const { once } = require('events');
const { promisify } = require('util');

const [modules, kafkaHost, topic, count, sends] = process.argv.slice(2);
const kafka = createRequire(`${modules}/`)('kafka-node');

function fail(error) {
    console.error(error);
    process.exit(1);
}

const call = (object, method, ...args) => promisify(object[method].bind(object))(...args);

async function produce(payloads) {
    const client = new kafka.KafkaClient({ kafkaHost });
    const producer = new kafka.Producer(client).on('error', fail);
    await once(producer, 'ready');
    for (const payload of payloads) await call(producer, 'send', [{ topic, ...payload }]);
    await call(client, 'close');
}

async function main() {
    const records = new Set(); // kafka-node repeats some now and then, with Kafka too
    const member = new kafka.ConsumerGroup({ kafkaHost }, topic).on('error', fail);
    const read = new Promise((resolve) => {
        member.on('message', (m) => {
            records.add(JSON.stringify([m.partition, m.offset, m.timestamp.getTime(), m.key, m.value]));
            if (records.size === Number(count)) resolve();
        });
    });
    await once(member, 'connect');
    if (sends) await produce(JSON.parse(sends));
    await read;
    await once(member, 'done'); // the end of a fetch, when the offsets to commit move on
    await call(member, 'close', true);
    process.stdout.write(`[${[...records]}]`, () => process.exit(0));
}

main().catch(fail);
