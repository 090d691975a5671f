'use strict';
// The Node.js clients as applications of lib/applications.py, which describes the input and output.
// Usage: node application.js CLIENT <directory that holds node_modules> BOOTSTRAP

const fs = require('fs');
const path = require('path');
const readline = require('readline');
const { createRequire } = require('module');
const { pathToFileURL } = require('url');

const [client, modules, bootstrap] = process.argv.slice(2);
const load = createRequire(path.join(path.resolve(modules), 'package.json'));
const brokers = bootstrap.split(',');
const caFile = process.env.APPLICATION_CA_FILE;
const tls = caFile ? { ca: fs.readFileSync(caFile) } : undefined;
const kept = {};

async function connected(made) {
    await made.connect();
    return made;
}

async function commit(transaction, work) {
    try {
        await work();
        await transaction.commit();
    } catch (error) {
        await transaction.abort().catch((second) => Promise.reject(new Error(`${error}; then the abort: ${second}`)));
        throw error;
    }
}

// kafkajs and kafka-javascript have nearly one API. `wrap` makes their settings, and `groupOf` names a group in sendOffsets.
function writers(kafka, wrap, groupOf) {
    const producer = async (name, settings) => (kept[name] ??= await connected(kafka.producer(wrap(settings))));
    return {
        async send(mode, topic, value) {
            await (await producer(mode, { idempotent: mode === 'idempotent' })).send({ topic, messages: [{ value }] });
        },
        async transact(transactionalId, topic, value, group) {
            const settings = { transactionalId, idempotent: true, maxInFlightRequests: 1 };
            const transaction = await (await producer(transactionalId, settings)).transaction();
            await commit(transaction, async () => {
                await transaction.send({ topic, messages: [{ value }] });
                const topics = [{ topic, partitions: [{ partition: 0, offset: value }] }];
                if (group) await transaction.sendOffsets({ ...(await groupOf(group)), topics });
            });
        },
    };
}

function kafkajs() {
    const logCreator = () => ({ log }) => console.error(JSON.stringify(log));
    const kafka = new (load('kafkajs').Kafka)({ brokers, ssl: tls, logCreator });
    const admin = async () => (kept.admin ??= await connected(kafka.admin()));
    return {
        ...writers(kafka, (settings) => settings, (consumerGroupId) => ({ consumerGroupId })),
        async consume(groupId, topic) {
            const consumer = await connected(kafka.consumer({ groupId }));
            const ended = new Promise((end) => consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || end(payload)));
            await consumer.subscribe({ topic, fromBeginning: true });
            await consumer.run({ eachMessage: async () => {} });
            throw (await ended).error;
        },
        create: async (topic) => (await admin()).createTopics({ topics: [{ topic, numPartitions: 2, replicationFactor: 1 }] }),
        delete: async (topic) => (await admin()).deleteTopics({ topics: [topic] }),
    };
}

function kafkaJavascript() {
    const { Kafka } = load('@confluentinc/kafka-javascript').KafkaJS;
    const secure = caFile ? { 'security.protocol': 'ssl', 'ssl.ca.location': caFile } : {};
    const kafka = new Kafka({ 'bootstrap.servers': bootstrap, ...secure });
    const consumerOf = (groupId) => connected(kafka.consumer({ kafkaJS: { groupId, fromBeginning: true } }));
    const groupOf = async (group) => ({ consumer: (kept[`group ${group}`] ??= await consumerOf(group)) });
    console.info = console.log = console.error; // its log
    return {
        ...writers(kafka, (kafkaJS) => ({ kafkaJS }), groupOf),
        async consume(group, topic) {
            const consumer = await consumerOf(group);
            await consumer.subscribe({ topics: [topic] });
            await consumer.run({ eachMessage: async () => {} });
            await new Promise(() => {}); // it never gives up
        },
    };
}

async function platformatic() {
    const { Consumer, Producer, stringSerializers } = await import(pathToFileURL(load.resolve('@platformatic/kafka')));
    const common = { clientId: 'platformatic', bootstrapBrokers: brokers, ...(tls && { tls }) };
    const producer = (name, settings) => (kept[name] ??= new Producer({ ...common, serializers: stringSerializers, ...settings }));
    return {
        send: (mode, topic, value) => producer(mode, { idempotent: mode === 'idempotent' }).send({ messages: [{ topic, value }] }),
        async transact(transactionalId, topic, value) {
            const transaction = await producer(transactionalId, { transactionalId, idempotent: true }).beginTransaction();
            await commit(transaction, () => transaction.send({ messages: [{ topic, value }] }));
        },
        async consume(groupId, topic) {
            const consumer = new Consumer({ ...common, groupId });
            const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' });
            await require('stream/promises').finished(stream.resume());
        },
    };
}

const calls = { kafkajs, 'kafka-javascript': kafkaJavascript, platformatic }[client]();

async function call(line) {
    const [id, name, ...args] = line.split(' ');
    const result = await (await calls)[name](...args).then(() => 'ok', (error) => JSON.stringify(String(error.errors ?? error)));
    process.stdout.write(`${id} ${result}\n`);
}

readline.createInterface({ input: process.stdin }).on('line', call).on('close', () => process.exit());
