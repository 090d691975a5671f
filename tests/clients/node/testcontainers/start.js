// start.js IMAGE [KEYSTORE CA]: starts the image with @testcontainers/kafka, as its manual does, and passes a record through a group.
// With a PKCS12 keystore (passphrase "secret") it does so over withSaslSslListener, and also tries a wrong password.
const assert = require('assert');
const fs = require('fs');
const { KafkaContainer } = require('@testcontainers/kafka');
const { Kafka, logLevel } = require('kafkajs');

const [image, keystore, ca] = process.argv.slice(2);
const SECURE_PORT = 9096;

async function roundTrip(kafka) {
    const producer = kafka.producer();
    await producer.connect();
    await producer.send({ topic: 'tested', messages: [{ value: 'hello' }] });
    await producer.disconnect();
    const consumer = kafka.consumer({ groupId: 'testers', maxWaitTimeInMs: 100 });
    await consumer.connect();
    await consumer.subscribe({ topic: 'tested', fromBeginning: true });
    const value = await new Promise((resolve) => consumer.run({ eachMessage: async ({ message }) => resolve(`${message.value}`) }));
    await consumer.disconnect();
    assert.strictEqual(value, 'hello');
}

async function main() {
    const container = new KafkaContainer(image);
    if (keystore) {
        container.withSaslSslListener({
            port: SECURE_PORT,
            sasl: { mechanism: 'SCRAM-SHA-512', user: { name: 'app', password: 'right' } },
            keystore: { content: fs.readFileSync(keystore), passphrase: 'secret' },
        });
    }
    // Podman 4.3 lists the image's EXPOSE among the container's ports, and the library then waits for it to be mapped.
    const started = await container.withExposedPorts(9092).start();
    const client = (port, more) =>
        new Kafka({ brokers: [`${started.getHost()}:${started.getMappedPort(port)}`], logLevel: logLevel.NOTHING, ...more });
    const secured = (password) =>
        client(SECURE_PORT, { ssl: { ca: [fs.readFileSync(ca)] }, sasl: { mechanism: 'scram-sha-512', username: 'app', password } });
    await roundTrip(keystore ? secured('right') : client(9093));
    if (keystore) await assert.rejects(secured('wrong').admin().connect(), { name: 'KafkaJSSASLAuthenticationError' });
    await started.stop();
    console.log('passed');
}

main();
