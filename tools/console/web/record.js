// One record: as text, as folded JSON, or in hex.
import { Refusal, api, unlessRefused } from './api.js';
import { address, badge, button, fill, h, visible } from './dom.js';
import { bytes, decode, hex, text, time } from './format.js';
import { dialog, openOnce } from './forms.js';
import { copyButton, linkTo, save } from './share.js';

const WHOLE_BYTES = 1 << 20, HEX_BYTES = 16384, TREE_BYTES = 200000, TREE_DEPTH = 40;

/** As Kafka's IntegerSerializer and LongSerializer write them; null for any other size.
 * @param {NonNullable<Bytes>} field */
function integer({ size, base64 }) {
    const view = new DataView(decode(base64).buffer);
    return view.byteLength !== size ? null : size === 4 ? `${view.getInt32(0)}` : size === 8 ? `${view.getBigInt64(0)}` : null;
}

/** One line. Binary keys of four or eight bytes are mostly numbers; values are as often something else.
 * @param {Bytes} field @returns {Child} */
export function preview(field, letters = 300, isKey = false) {
    if (!field) return badge('dim', 'null');
    if (field.decoded) return preview(field.decoded, letters);
    if (field.problem) {
        return [Object.assign(badge('warn', 'not decoded'), { title: visible(field.problem) }), preview({ ...field, problem: '' }, letters, isKey)];
    }
    const data = decode(field.base64), plain = text(data, data.length < field.size);
    if (plain === null && isKey && integer(field)) return [badge('dim', `int${8 * field.size}`), h('code', '', ` ${integer(field)}`)];
    if (plain === null) return [badge('dim', 'hex'), h('code', '', ` ${hex(data.subarray(0, letters / 3))}`)];
    return h('code', '', plain.slice(0, letters), (plain.length > letters || data.length < field.size) && '…');
}

const TRANSACTIONS = {
    aborted: 'Its transaction was aborted. Consumers with read_committed skip it.',
    pending: 'When it was read, its transaction or an earlier one was still open. It may yet be aborted.',
};

/** @param {Message} r */
export const transactionBadge = ({ transaction }) =>
    transaction && Object.assign(badge(transaction === 'aborted' ? 'bad' : 'warn', transaction), { title: TRANSACTIONS[transaction] });

/** Made of the text's own tokens: parsed values would lose digits of large numbers, and keys that come twice. Selected, it is JSON.
 * @param {string} json @returns {Child} null if it is no JSON, or too much of it */
function tree(json) {
    if (json.length > TREE_BYTES || !/^\s*[[{]/.test(json)) return null;
    try {
        JSON.parse(json);
    } catch {
        return null;
    }
    /** @type {HTMLElement[]} */
    const open = [h('div', 'tree')];
    let key = null;
    for (const [, token, colon, comma] of json.matchAll(/("(?:[^"\\]|\\.)*"|[[\]{}]|[^\s,:[\]{}]+)(?:\s*(?:(:)|(,)))?/g)) {
        if (open.length > TREE_DEPTH) return null;
        if (token === '{' || token === '[') {
            open.unshift(open[0].appendChild(h('details', { open: true }, h('summary', '', key, token))));
        } else if (!colon) {
            if (token === '}' || token === ']') open.shift();
            open[0].append(h('div', '', key, token, comma));
        }
        key = colon ? h('span', 'key', `${token}: `) : null;
    }
    return open[0];
}

/** @param {Uint8Array} data */
function dump(data) {
    return Array.from({ length: Math.ceil(data.length / 16) }, (_, i) => {
        const line = data.subarray(16 * i, 16 * i + 16), letters = String.fromCharCode(...line).replace(/[^ -~]/g, '.');
        return `${(16 * i).toString(16).padStart(4, '0')}  ${hex(line).padEnd(47)}  ${letters}`;
    }).join('\n');
}

/** The ways to show a field that apply to it, the best first; each with the text that Copy takes.
 * @param {NonNullable<Bytes>} field @returns {{label: string, node: Child, copied: string}[]} */
function views(field) {
    const [plain, decoded] = [field, field.decoded].map(f => f && text(decode(f.base64), atob(f.base64).length < f.size));
    const json = decoded ?? plain, folded = json && tree(json), data = decode(field.base64), number = integer(field);
    return [
        ...json != null && (folded || decoded) ? [{ label: 'JSON', node: folded || h('pre', '', json), copied: json }] : [],
        ...plain != null ? [{ label: 'Raw', node: h('pre', '', plain), copied: plain }] : [],
        { label: 'Hex', node: h('pre', '', dump(data.subarray(0, HEX_BYTES)), data.length > HEX_BYTES && '\n…'), copied: hex(data) },
        ...number ? [{ label: 'Integer', node: h('pre', '', number), copied: number }] : [],
    ];
}

/** @param {string} title @param {Bytes} field @param {string} file @returns {Child} */
function whole(title, field, file) {
    if (!field) return h('p', '', h('b', '', title), badge('dim', 'null'));
    const data = decode(field.base64), cut = data.length < field.size, all = views(field), place = h('div');
    const jsonCut = field.decoded && atob(field.decoded.base64).length < field.decoded.size;
    const size = cut ? `the first ${bytes(data.length)} of ${bytes(field.size)}` : bytes(field.size);
    const tabs = all.map((view, i) => button(view.label, () => choose(i), 'small'));
    let chosen = 0;
    /** @param {number} view */
    function choose(view) {
        chosen = view;
        tabs.forEach((tab, i) => { tab.ariaPressed = String(i === view); });
        fill(place, all[view].node);
    }
    choose(0);
    return h('section', { ariaLabel: title },
        h('div', 'row', h('b', '', title), h('span', 'dim', size, jsonCut && ', its JSON is cut off'), field.format && badge('good', field.format),
            tabs, copyButton('Copy', () => all[chosen].copied), !cut && button('Save', () => save([new Uint8Array(data)], file), 'plain')),
        field.problem && h('p', 'warn', field.decoded ? 'Incomplete: ' : 'Not decoded: ', field.problem), place);
}

/** undefined: there is none at this offset.
 * @param {string} topic @param {number} partition @param {number} offset @returns {Promise<Message | undefined>} */
export async function fetchRecord(topic, partition, offset) {
    const parts = [{ partition, at: offset, until: offset + 1 }];
    const { records, next } = await api('records', { topic, parts, limit: 1, bytes: WHOLE_BYTES });
    if (next[0] === offset && !records.length) throw new Refusal(`Partition ${partition} is unavailable.`, 502);
    return records.find(r => r.offset === offset);
}

/** @param {string} topic @param {Message} r */
export function recordDialog(topic, r) {
    const { partition, offset } = r, file = `${topic}-${partition}-${offset}`;
    const link = linkTo(address('topic', { name: topic, record: `${partition}-${offset}` }));
    dialog(`Partition ${partition}, offset ${offset}`, [
        h('p', 'row', h('span', 'dim', time(r.time)), copyButton('Copy link', () => link)),
        r.transaction && h('p', 'warn', TRANSACTIONS[r.transaction]),
        whole('Key', r.key, `${file}.key`), whole('Value', r.value, `${file}.value`),
        r.headerCount > 0 && [
            h('b', '', 'Headers', r.headerCount > r.headers.length && ` (${r.headers.length} of ${r.headerCount})`),
            h('div', 'tree', r.headers.map(({ key, value }) =>
                h('div', '', h('span', 'key', preview(key), ': '), preview(value, Infinity))))],
    ]);
}

/** @param {string} topic @param {Message} listed */
export const showRecord = (topic, listed) => openOnce('Record', async () =>
    recordDialog(topic, await fetchRecord(topic, listed.partition, listed.offset).catch(unlessRefused) ?? listed));
