// How near each broker is to its limits: its busiest thread, and its disk.
import { api, unlessRefused } from './api.js';
import { card, fill, h } from './dom.js';
import { byteRate, count } from './format.js';
import { bar } from './plot.js';
import { Table, figure, words } from './table.js';

const ROLES = { storage: 'storage', network: 'network', both: 'storage and network' };
const unknown = () => h('span', 'dim', 'unknown');

/** An unknown share has no bar, because an empty one would read as 0.
 * @param {Count} percent */
const share = percent => percent === null ? unknown()
    : h('div', 'share', h('span', '', `${count(percent)} %`), bar([{ title: '', value: Math.min(percent, 100), colour: 0 }], 100));

/** @param {Headroom} b */
const diskLimit = b => !b.limit ? unknown() : `${b.limit === 'iops' ? `${count(b.perSecond)} IOPS` : byteRate(b.perSecond)}, ${b.source}`;

/** @param {number} node @param {string} error @returns {Headroom} */
const silent = (node, error) => ({ node, error, thread: null, role: null, disk: null, limit: null, perSecond: null, source: null });

/** Why figures are unknown, each reason once.
 * @param {Headroom[]} rows */
function reasons(rows) {
    const why = (/** @type {Headroom} */ b) => b.error ?? (b.thread === null ? 'Releases up to 0.9.0 do not report this'
        : b.disk === null ? 'A disk’s limit is unknown until it is reached, or stated in sluice.disk.bytes.per.second' : '');
    return [...new Set(rows.map(why))].filter(Boolean).map(text => {
        const nodes = rows.filter(b => why(b) === text).map(b => b.node);
        return h('p', 'dim', `Broker${nodes.length > 1 ? 's' : ''} ${nodes.join(', ')}: ${text.replace(/\.$/, '')}.`);
    });
}

export function headroom() {
    /** @type {Table<Headroom>} */
    const table = new Table([
        words('Broker', b => `${b.node}`), { ...figure('Busiest thread', b => b.thread, share), style: '' },
        words('Role', b => b.role ? ROLES[b.role] : '–'), { ...figure('Disk load', b => b.disk, share), style: '' },
        { title: 'Disk limit', show: diskLimit },
    ]);
    const notes = h('div');
    let asking = false;
    const show = (/** @type {Headroom[]} */ rows) => fill(notes, reasons(table.set(rows).rows));
    return {
        node: card('Headroom', table.node, notes),
        forget: () => show(table.rows.map(b => silent(b.node, 'The cluster could not be checked'))),
        /** The page does not wait for this, which is slow while a broker does not respond.
         * @param {Cluster} c */
        async refresh(c) {
            if (asking) return;
            asking = true;
            const now = await api('headroom').catch(unlessRefused).finally(() => { asking = false; });
            show(c.health.nodes.filter(n => n.broker).map(n => now?.brokers.find(b => b.node === n.id)
                ?? silent(n.id, now ? 'It is down' : 'The cluster could not be checked')));
        },
    };
}
