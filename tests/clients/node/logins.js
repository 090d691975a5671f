// kafkajs through the doors of cases/logins.py: logins.js DIRECTORY_OF_PACKAGES.
const fs = require('fs');
const { Kafka, logLevel } = require(`${process.argv[2]}/node_modules/kafkajs`);

function client(door) {
    const read = (path) => (path ? fs.readFileSync(path, 'utf-8') : undefined);
    const sasl = {
        mechanism: door.mechanism.toLowerCase(),
        username: door.user,
        password: door.password,
        oauthBearerProvider: async () => ({ value: door.token }),
    };
    return new Kafka({
        brokers: [door.bootstrap],
        logLevel: logLevel.NOTHING,
        connectionTimeout: 30000,
        ssl: door.ca ? { ca: read(door.ca), cert: read(door.cert), key: read(door.key) } : undefined,
        sasl: door.mechanism ? sasl : undefined,
    });
}

async function through(door) {
    const producer = client(door).producer();
    await producer.connect();
    await producer.send({ topic: door.topic, messages: door.values.map((value) => ({ value })) });
    await producer.disconnect();
    const consumer = client(door).consumer({ groupId: door.topic, maxWaitTimeInMs: 10 });
    const values = [];
    await consumer.connect();
    await consumer.subscribe({ topic: door.topic, fromBeginning: true });
    await new Promise((resolve, reject) => {
        const eachMessage = async ({ message }) => values.push(message.value.toString()) === door.values.length && resolve();
        consumer.run({ eachMessage }).catch(reject);
    });
    await consumer.disconnect();
    return { ok: true, values };
}

(async () => {
    for await (const line of require('readline').createInterface({ input: process.stdin })) {
        console.log(JSON.stringify(await through(JSON.parse(line)).catch((e) => ({ ok: false, error: String(e) }))));
    }
    process.exit(0);
})();
