// One record: as text, as folded JSON, or in hex.
import { api, unlessRefused } from './api.js';
import { badge, button, h } from './dom.js';
import { bytes, decode, hex, text, time } from './format.js';
import { dialog } from './forms.js';

const WHOLE_BYTES = 1 << 20, HEX_BYTES = 16384, TREE_BYTES = 200000, TREE_DEPTH = 40;

/** One line.
 * @param {Bytes} field */
export function preview(field, letters = 300) {
    if (!field) return badge('dim', 'null');
    const data = decode(field.base64), plain = text(data, data.length < field.size);
    if (plain === null) return [badge('dim', 'hex'), h('code', '', ` ${hex(data.subarray(0, letters / 3))}`)];
    return h('code', '', plain.slice(0, letters), (plain.length > letters || data.length < field.size) && '…');
}

/** Made of the text's own tokens: parsed values would lose digits of large numbers, and keys that come twice.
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
    for (const [, token, colon] of json.matchAll(/("(?:[^"\\]|\\.)*"|[[\]{}]|[^\s,:[\]{}]+)(\s*:)?/g)) {
        if (open.length > TREE_DEPTH) return null;
        if (token === '{' || token === '[') {
            const summary = h('summary', '', key, token === '{' ? '{ }' : '[ ]');
            open.unshift(open[0].appendChild(h('details', { open: open.length < 4 }, summary)));
        } else if (token === '}' || token === ']') {
            open.shift();
        } else if (!colon) {
            open[0].append(h('div', '', key, token));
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

/** @param {Uint8Array} data @param {string} download the file's name */
function save(data, download) {
    const href = URL.createObjectURL(new Blob([new Uint8Array(data)], { type: 'application/octet-stream' }));
    h('a', { href, download }).click();
    URL.revokeObjectURL(href);
}

/** @param {string} title @param {Bytes} field @param {string} file @returns {Child} */
function whole(title, field, file) {
    if (!field) return h('p', '', h('b', '', title), badge('dim', 'null'));
    const data = decode(field.base64), cut = data.length < field.size, plain = text(data, cut);
    const shown = plain === null ? data.subarray(0, HEX_BYTES) : data;
    const size = shown.length < field.size ? `the first ${bytes(shown.length)} of ${bytes(field.size)}` : bytes(field.size);
    return [h('div', 'row', h('b', '', title), h('span', 'dim', size), !cut && button('Save', () => save(data, file), 'plain')),
        (plain && tree(plain)) || h('pre', '', plain ?? dump(shown))];
}

/** @param {string} topic @param {Message} listed */
export async function showRecord(topic, listed) {
    const { partition, offset } = listed, parts = [{ partition, at: offset, until: offset + 1 }], file = `${topic}-${partition}-${offset}`;
    const r = (await api('records', { topic, parts, limit: 1, bytes: WHOLE_BYTES }).catch(unlessRefused))?.records[0] ?? listed;
    dialog(`Partition ${partition}, offset ${offset}`, [
        h('p', 'dim', time(r.time)), whole('Key', r.key, `${file}.key`), whole('Value', r.value, `${file}.value`),
        r.headerCount > 0 && [
            h('b', '', 'Headers', r.headerCount > r.headers.length && ` (${r.headers.length} of ${r.headerCount})`),
            h('div', 'tree', r.headers.map(({ key, value }) =>
                h('div', '', h('span', 'key', preview(key), ': '), preview(value, Infinity))))],
    ]);
}
