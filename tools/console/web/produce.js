// The dialog that writes a record.
import { Refusal, api, session, unlessRefused } from './api.js';
import { fill, h, notice } from './dom.js';
import { dialog, field, pairs } from './forms.js';

/** @param {string} subject */
const latest = async subject => session.registry ? api('schema', { subject }).catch(unlessRefused) : null;

/** @param {string} part @param {string} subject @param {Schema | null} schema */
const about = (part, subject, schema) => schema && h('p', 'dim',
    `The ${part} is JSON, and is written with version ${schema.version} of ${subject} (${schema.type}).`);

/** @param {string} topic @param {() => void} done */
export async function produce(topic, done) {
    const [keys, values] = await Promise.all([latest(`${topic}-key`), latest(`${topic}-value`)]);
    const key = h('input', { placeholder: 'None' }), value = h('textarea', { rows: 7 });
    const subject = h('input', { placeholder: `${topic}-value` }), message = h('input', { placeholder: 'The first' });
    const headers = h('textarea', { rows: 2, placeholder: 'key=value' });
    const partition = h('input', { type: 'number', min: '0', placeholder: 'By the key' });
    const tombstone = h('input', { type: 'checkbox', onchange: () => { value.disabled = tombstone.checked; } });
    const plain = h('input', { type: 'checkbox' }), warning = h('div', 'stack');
    const body = [field('Key', key), about('key', `${topic}-key`, keys), field('Value', value), about('value', `${topic}-value`, values),
        h('label', '', tombstone, ' Null value (a tombstone: deletes the key in a compacted topic)'),
        field('Headers', headers), field('Partition', partition),
        session.registry && h('details', '', h('summary', 'dim', 'Another schema for the value'),
            field('Subject', subject), field('Protobuf message', message)),
        warning];
    /** The parts that the server could not encode. The consent is for just those. */
    let unfit = '';
    dialog(`Write to ${topic}`, body, 'Write', async () => api('produce', {
        topic, key: key.value || null, value: tombstone.checked ? null : value.value, headers: pairs(headers.value),
        partition: partition.value || undefined, accepted: plain.checked ? unfit : '', subject: subject.value.trim(), message: message.value.trim(),
    }).then(written => {
        done();
        if (written.warning) dialog('The record was written', h('p', 'warn', written.warning));
        return (written.offset === null ? 'Written.' : `Written to partition ${written.partition} at offset ${written.offset}.`)
            + (written.plain ? ` The ${written.plain} ${written.plain.includes(' ') ? 'are' : 'is'} plain text.` : '');
    }, error => {
        if (!(error instanceof Refusal && error.accept)) throw error;
        [unfit, plain.checked] = [error.accept, false];
        fill(warning, notice('warn', 'Not encoded.', error.message.split('\n').map(line => h('p', '', line))),
            h('label', '', plain, ` Write the ${unfit} as plain text anyway`));
        throw new Error('The record was not written.');
    }));
}
