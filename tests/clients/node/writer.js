'use strict';
// kafkajs as a writer of lib/writers.py, which describes the input and output.
// Usage: node writer.js <directory that holds node_modules> BOOTSTRAP

const path = require('path');
const readline = require('readline');
const { createRequire } = require('module');

const { Kafka } = createRequire(path.join(path.resolve(process.argv[2]), 'package.json'))('kafkajs');

const ACKS = { acks0: { acks: 0 }, acks1: { acks: 1 } };
const logCreator = () => ({ log }) => console.error(JSON.stringify(log));
// A change of leader costs records of a producer that was idle meanwhile. So more producers take turns than calls are in flight.
const PRODUCERS_OF_A_MODE = 7;
const producers = {};

async function connect(mode) {
    const kafka = new Kafka({ clientId: `${mode}-app`, brokers: process.argv[3].split(','), logCreator });
    const producer = kafka.producer(mode === 'idempotent' ? { idempotent: true } : {});
    await producer.connect();
    return producer;
}

async function send(line) {
    const [mode, ...keys] = line.split(' ');
    const turn = (keys[0] / keys.length) % PRODUCERS_OF_A_MODE;
    const producer = await (producers[`${mode}/${turn}`] ??= connect(mode));
    const call = producer.send({ topic: `kafkajs.${mode}`, messages: keys.map((key) => ({ key, value: key })), ...ACKS[mode] });
    const result = await call.then(() => 'ok', (error) => JSON.stringify(String(error)));
    console.log(keys.map((key) => `${mode} ${key} ${result}`).join('\n'));
}

readline.createInterface({ input: process.stdin }).on('line', send).on('close', () => process.exit());
