'use strict';
// kafkajs as producer, as consumer by group, the only kind that it has, and its admin calls. It ships gzip only; the
// other codecs come from npm packages.
// Usage: node driver.js <directory that holds node_modules>; JSON lines in, JSON lines out.

const path = require('path');
const { createRequire } = require('module');

const load = createRequire(path.join(path.resolve(process.argv[2]), 'package.json'));
const { Kafka, CompressionTypes, CompressionCodecs, logLevel } = load('kafkajs');
const lz4 = load('lz4-napi');
const { ZstdCodec } = load('zstd-codec');

const common = require('./common');

function installCodecs(zstd, streaming) {
    CompressionCodecs[CompressionTypes.Snappy] = load('kafkajs-snappy');
    CompressionCodecs[CompressionTypes.LZ4] = () => ({
        compress: async (encoder) => lz4.compressFrame(encoder.buffer),
        decompress: async (buffer) => lz4.decompressFrame(buffer),
    });
    CompressionCodecs[CompressionTypes.ZSTD] = () => ({
        compress: async (encoder) => Buffer.from(zstd.compress(encoder.buffer, 3)),
        // The simple form answers null for a frame that does not say how long its content is.
        decompress: async (buffer) => Buffer.from(zstd.decompress(buffer) || streaming.decompress(buffer)),
    });
}

const CLIENT = { clientId: 'kafkajs', connectionTimeout: 30000 };
const CODECS = { none: 'None', gzip: 'GZIP', snappy: 'Snappy', lz4: 'LZ4', zstd: 'ZSTD' };

async function produce(cmd) {
    const kafka = new Kafka({ ...CLIENT, brokers: [cmd.bootstrap], logLevel: logLevel.ERROR,
        retry: { retries: 2 } });
    const producer = kafka.producer({ allowAutoTopicCreation: false, idempotent: !!cmd.idempotent });
    const messages = common.readMessages(cmd.file);
    await producer.connect();
    try {
        for (const chunk of common.chunks(messages)) {
            await producer.send({ topic: cmd.topic, acks: -1, messages: chunk,
                compression: CompressionTypes[CODECS[cmd.codec]] });
        }
    } finally {
        await producer.disconnect();
    }
    return { count: messages.length };
}

// As that of py/transactions.py.
async function count(cmd) {
    const kafka = new Kafka({ ...CLIENT, brokers: [cmd.bootstrap], logLevel: logLevel.NOTHING,
        retry: { retries: 4, initialRetryTime: 50 } });
    const end = Date.now() + cmd.seconds * 1000;
    for (let restarts = 0; ; restarts += 1) {
        const admin = kafka.admin();
        const producer = kafka.producer({ transactionalId: cmd.name, idempotent: true, maxInFlightRequests: 1 });
        try {
            await admin.connect();
            await producer.connect();
            await countOn(cmd, admin, producer);
            return { restarts };
        } catch (e) {
            if (Date.now() > end) throw e;
        } finally {
            await producer.disconnect().catch(() => {});
            await admin.disconnect().catch(() => {});
        }
    }
}

async function countOn(cmd, admin, producer) {
    // The first transaction makes the producer known: what an earlier one left is decided by then.
    await (await producer.transaction()).abort();
    const partitions = [...Array(cmd.partitions).keys()];
    const [found] = await admin.fetchOffsets({ groupId: cmd.group, topics: [cmd.topic] });
    let at = partitions.map((p) => Math.max(0, Number((found.partitions.find((x) => x.partition === p) || {}).offset || 0)));
    while (Math.min(...at) < cmd.upto) {
        const next = at.map((n) => Math.min(n + 1 + Math.floor(Math.random() * 7), cmd.upto));
        const messages = partitions.flatMap((p) => Array.from({ length: next[p] - at[p] },
            (_, i) => ({ partition: p, value: String(at[p] + i) })));
        const transaction = await producer.transaction();
        await transaction.send({ topic: cmd.topic, messages });
        await transaction.sendOffsets({ consumerGroupId: cmd.group,
            topics: [{ topic: cmd.topic, partitions: partitions.map((p) => ({ partition: p, offset: String(next[p]) })) }] });
        if (Math.random() < 0.25) {
            await transaction.abort();
        } else {
            await transaction.commit();
            at = next;
        }
    }
}

// Several topics at once, by group: reads until every partition's end has been seen.
async function consumeAll(cmd) {
    const kafka = new Kafka({ ...CLIENT, brokers: [cmd.bootstrap], logLevel: logLevel.ERROR });
    const reader = await common.expectAll(kafka.admin(), cmd.topics);
    const consumer = kafka.consumer({ groupId: 'read-by-kafkajs', maxWaitTimeInMs: 20, rebalanceTimeout: 25000 });
    await consumer.connect();
    try {
        await consumer.subscribe({ topics: cmd.topics.map((t) => t.topic), fromBeginning: true });
        await consumer.run({ eachBatch: async ({ batch }) => {
            for (const m of batch.messages) reader.take(batch.topic, batch.partition, m);
        } });
        await reader.wait(cmd.timeout_s);
    } finally {
        await consumer.disconnect();
    }
    return { count: reader.count };
}

// A member of a group: what it was given, and what it has read.
const member = { consumer: null, assigned: [], rounds: 0, seen: [] };

async function memberStart(cmd) {
    member.topic = cmd.topic;
    member.bootstrap = cmd.bootstrap;
    const kafka = new Kafka({ ...CLIENT, brokers: [cmd.bootstrap], logLevel: logLevel.ERROR });
    const consumer = kafka.consumer({ groupId: cmd.group, sessionTimeout: cmd.session_ms, rebalanceTimeout: 25000,
        heartbeatInterval: 300, maxWaitTimeInMs: 200, metadataMaxAge: 5000 });
    consumer.on(consumer.events.GROUP_JOIN, (e) => {
        member.assigned = (e.payload.memberAssignment[cmd.topic] || []).slice();
        member.rounds += 1;
    });
    consumer.on(consumer.events.REBALANCING, () => { member.assigned = []; });
    await consumer.connect();
    await consumer.subscribe({ topics: [cmd.topic], fromBeginning: true });
    await consumer.run({ autoCommitThreshold: 1, eachMessage: async ({ partition, message }) => {
        member.seen.push([partition, Number(message.offset)]);
    } });
    member.consumer = consumer;
    return {};
}

async function memberStop() {
    await member.consumer.disconnect();
    member.consumer = null;
    return {};
}

async function memberSeek(cmd) {
    const kafka = new Kafka({ ...CLIENT, brokers: [member.bootstrap], logLevel: logLevel.ERROR });
    const admin = kafka.admin();
    await admin.connect();
    const found = await admin.fetchTopicOffsetsByTimestamp(member.topic, cmd.time_ms);
    await admin.disconnect();
    for (const o of found) member.consumer.seek({ topic: member.topic, partition: o.partition, offset: o.offset });
    return {};
}

const these = (cmd) => [{ topic: member.topic, partitions: cmd.partitions }];

const OPS = {
    produce,
    count,
    consume_all: consumeAll,
    admin: (cmd) => require('./admin').run(new Kafka({ ...CLIENT, brokers: [cmd.bootstrap],
        logLevel: logLevel.NOTHING }), load('kafkajs'), cmd),
    member_start: memberStart,
    member_state: async () => ({ assigned: member.assigned, rounds: member.rounds, seen: member.seen.splice(0) }),
    member_stop: memberStop,
    member_pause: async (cmd) => { member.consumer.pause(these(cmd)); return {}; },
    member_resume: async (cmd) => { member.consumer.resume(these(cmd)); return {}; },
    member_seek: memberSeek,
};

ZstdCodec.run((z) => {
    installCodecs(new z.Simple(), new z.Streaming());
    common.serve(OPS);
});
