// Keys and signatures of an identity provider, by Node's own crypto: one JSON command a line, as the drivers take them.
const crypto = require('crypto');

const KINDS = {
    RSA: ['rsa', { modulusLength: 2048 }],
    weak: ['rsa', { modulusLength: 1024 }],
    Ed25519: ['ed25519', {}],
};
const keys = {};

const ops = {
    key({ kid, kind }) {
        keys[kid] = crypto.generateKeyPairSync(...(KINDS[kind] || ['ec', { namedCurve: kind }]));
        return { jwk: { kid, ...keys[kid].publicKey.export({ format: 'jwk' }) } };
    },
    sign({ kid, alg, text }) {
        const pss = { padding: crypto.constants.RSA_PKCS1_PSS_PADDING, saltLength: crypto.constants.RSA_PSS_SALTLEN_DIGEST };
        const key = { key: keys[kid].privateKey, dsaEncoding: 'ieee-p1363', ...(alg.startsWith('PS') ? pss : {}) };
        const hash = alg === 'EdDSA' ? null : `sha${alg.slice(2)}`;
        return { signature: crypto.sign(hash, Buffer.from(text), key).toString('base64url') };
    },
};

require('readline').createInterface({ input: process.stdin }).on('line', (line) => {
    const command = JSON.parse(line);
    console.log(JSON.stringify({ ok: true, ...ops[command.op](command) }));
});
