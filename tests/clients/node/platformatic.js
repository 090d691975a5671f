'use strict';
// @platformatic/kafka: platformatic.js MODULES BOOTSTRAP COMMAND...
//   round-trip                   writes with each codec and in two transactions; prints what two members of a group read in turn
//   write TOPIC OPTIONS CALLS    an idempotent producer with these OPTIONS (JSON). For each line of its input it writes to partitions
//                                0 and 1, in so many CALLS, and prints `ok`, `failed`, or `retrying` at the tenth retry

const readline = require('readline');
const { createRequire } = require('module');
const { pathToFileURL } = require('url');

const [modules, bootstrap, command, ...args] = process.argv.slice(2);
const common = { clientId: 'platformatic', bootstrapBrokers: bootstrap.split(',') };
const PER_LABEL = 20;

async function read(kafka, topic, count) {
    const consumer = new kafka.Consumer({ ...common, groupId: 'readers', deserializers: kafka.stringDeserializers });
    const options = { mode: 'committed', fallbackMode: 'earliest', isolationLevel: 1, autocommit: false, maxWaitTime: 100 };
    const stream = await consumer.consume({ topics: [topic], ...options });
    for await (const message of stream) {
        console.log(message.value);
        await message.commit();
        if (--count === 0) break;
    }
    await consumer.close(true);
}

async function roundTrip(kafka) {
    const topic = 'platformatic';
    const messages = (label) => Array.from({ length: PER_LABEL }, (_, i) => ({ topic, key: label, value: `${label}-${i}` }));
    const admin = new kafka.Admin(common);
    await admin.createTopics({ topics: [topic], partitions: 1, replicas: 1 });
    if (!(await admin.listTopics()).includes(topic)) throw new Error('the new topic is not listed');
    const options = { ...common, serializers: kafka.stringSerializers, idempotent: true };
    const producer = new kafka.Producer(options);
    for (const compression of args) await producer.send({ messages: messages(compression), compression });
    await read(kafka, topic, args.length * PER_LABEL);
    const transactional = new kafka.Producer({ ...options, transactionalId: 'platformatic' });
    for (const end of ['abort', 'commit']) {
        const transaction = await transactional.beginTransaction();
        await transaction.send({ messages: messages(end) });
        await transaction[end]();
    }
    await read(kafka, topic, PER_LABEL);
}

async function write(kafka) {
    const [topic, options, calls] = args;
    const producer = new kafka.Producer({ ...common, idempotent: true, retryDelay: 50, metadataMaxAge: 3600000, ...JSON.parse(options) });
    producer.on('client:performWithRetry:retry', (operation, attempt) => operation === 'produce' && attempt === 10 && console.log('retrying'));
    for await (const line of readline.createInterface({ input: process.stdin })) {
        const messages = [0, 1].map((partition) => ({ topic, partition, value: Buffer.from(line) }));
        try {
            for (const some of calls === '1' ? [messages] : messages.map((m) => [m])) await producer.send({ messages: some });
            console.log('ok');
        } catch (error) {
            console.error(error);
            console.log('failed');
        }
    }
}

import(pathToFileURL(createRequire(`${modules}/`).resolve('@platformatic/kafka')))
    .then({ 'round-trip': roundTrip, write }[command])
    .then(() => process.stdout.write('', () => process.exit(0)))
    .catch((error) => {
        console.error(error);
        process.exit(1);
    });
