'use strict';
// kafkajs as an application of lib/applications.py, which describes the input and output.
// Usage: node application.js <directory that holds node_modules> BOOTSTRAP

const path = require('path');
const readline = require('readline');
const { createRequire } = require('module');

const { Kafka } = createRequire(path.join(path.resolve(process.argv[2]), 'package.json'))('kafkajs');

const logCreator = () => ({ log }) => console.error(JSON.stringify(log));
const kafka = new Kafka({ brokers: process.argv[3].split(','), logCreator });
const clients = {};

async function connected(client) {
    await client.connect();
    return client;
}

const admin = async () => (clients.admin ??= await connected(kafka.admin()));

const calls = {
    async send(mode, topic, value) {
        clients[mode] ??= await connected(kafka.producer({ idempotent: mode === 'idempotent' }));
        await clients[mode].send({ topic, messages: [{ value }] });
    },
    async transact(transactionalId, topic, value, consumerGroupId) {
        clients[transactionalId] ??= await connected(kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 }));
        const transaction = await clients[transactionalId].transaction();
        try {
            await transaction.send({ topic, messages: [{ value }] });
            if (consumerGroupId) {
                await transaction.sendOffsets({ consumerGroupId, topics: [{ topic, partitions: [{ partition: 0, offset: value }] }] });
            }
            await transaction.commit();
        } catch (error) {
            await transaction.abort();
            throw error;
        }
    },
    async consume(groupId, topic) {
        const consumer = await connected(kafka.consumer({ groupId }));
        const ended = new Promise((resolve) => consumer.on(consumer.events.CRASH, ({ payload }) => payload.restart || resolve(payload)));
        await consumer.subscribe({ topic, fromBeginning: true });
        await consumer.run({ eachMessage: async () => {} });
        throw (await ended).error;
    },
    create: async (topic) => (await admin()).createTopics({ topics: [{ topic, numPartitions: 2, replicationFactor: 1 }] }),
    delete: async (topic) => (await admin()).deleteTopics({ topics: [topic] }),
};

async function call(line) {
    const [id, name, ...args] = line.split(' ');
    console.log(id, await calls[name](...args).then(() => 'ok', (error) => JSON.stringify(String(error.errors ?? error))));
}

readline.createInterface({ input: process.stdin }).on('line', call).on('close', () => process.exit());
