// Records as JSON Lines, in the format of `sluice consume --json --decode`.
import { LATEST, offsets } from './api.js';
import { Cursor } from './cursor.js';
import { decode } from './format.js';
import { fetchRecord } from './record.js';

/** @param {Bytes | undefined} field @returns {boolean} */
const isCut = field => Boolean(field && (atob(field.base64).length < field.size || isCut(field.decoded)));

/** @param {Message} r */
const isPartial = r => r.headerCount > r.headers.length || [r, ...r.headers].some(({ key, value }) => isCut(key) || isCut(value));

/** @param {string} base64 */
const exactText = base64 => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(decode(base64));

/** @param {string} name @param {Bytes} field */
function member(name, field) {
    try {
        return `"${name}":${JSON.stringify(field && exactText(field.base64))}`;
    } catch {
        return `"${name}_base64":"${field?.base64}"`;
    }
}

/** Decoded JSON goes in as text: parsed, it would lose digits of large numbers.
 * @param {string} name @param {Bytes} field */
const decoded = (name, field) => (field?.decoded ? `,"${name}_decoded":${exactText(field.decoded.base64)}` : '')
    + (field?.problem ? `,"${name}_error":${JSON.stringify(field.problem)}` : '');

/** The listed records that are committed: `sluice produce --jsonl` would turn an aborted one into a committed one.
 * @param {Cursor} cursor that has listed them @param {Count[]} written where the partitions ended then
 * @param {Message[]} rows by partition and offset @param {() => boolean} wanted */
export async function committedRows(cursor, written, rows, wanted) {
    const { query } = cursor, stable = await offsets(query.topic, LATEST, 1);
    /** @type {Map<number, Stretch>} */
    const listed = new Map();
    for (const { partition, offset } of rows) {
        listed.set(partition, { partition, at: listed.get(partition)?.at ?? offset, until: offset + 1 });
    }
    // A list of committed records ends where an open transaction begins.
    const cut = query.committed && (cursor.backwards || cursor.done) ? cursor.parts : [];
    for (const { partition, until } of [...listed.values(), ...cut.map(p => ({ ...p, until: written[p.partition] ?? 0 }))]) {
        const end = stable[partition];
        if (end === null) throw new Error(`Not exported: partition ${partition} is unavailable.`);
        if (end < until) {
            throw new Error(`Not exported: an open transaction hides the records of partition ${partition} from offset ${end} on. `
                + 'Try again when it has ended.');
        }
    }
    if (query.committed) return rows;
    const found = await new Cursor({ ...query, committed: 1 }, [], false).read([...listed.values()], wanted);
    const places = new Set(found.map(r => `${r.partition}-${r.offset}`));
    return rows.filter(r => places.has(`${r.partition}-${r.offset}`));
}

/** A record that cannot be had whole is an error: a part of it would pass for the record.
 * @param {string} topic @param {Message[]} rows @param {() => boolean} wanted */
export async function exportLines(topic, rows, wanted) {
    const lines = [];
    for (const listed of rows) {
        if (!wanted()) return null;
        const r = isPartial(listed) ? await fetchRecord(topic, listed.partition, listed.offset) : listed;
        if (!r || isPartial(r)) {
            const why = r ? 'is too large for the console; use sluice consume --json' : 'is gone';
            throw new Error(`Not exported: the record at partition ${listed.partition}, offset ${listed.offset} ${why}.`);
        }
        const place = JSON.stringify({ topic, partition: r.partition, offset: r.offset, timestamp: r.time ?? -1 }).slice(0, -1);
        const headers = r.headers.map(({ key, value }) => `{${member('key', key)},${member('value', value)}}`);
        lines.push(`${place},${member('key', r.key)},${member('value', r.value)}${decoded('key', r.key)}${decoded('value', r.value)}`
            + `,"headers":[${headers}]}\n`);
    }
    return lines;
}
