// The partitions that are being moved between brokers, and how far each copy is.
import { api, call, unlessRefused } from './api.js';
import { card, fill, h, link, messageOf, notice } from './dom.js';
import { bytes } from './format.js';
import { bar } from './plot.js';
import { Table, figure, words } from './table.js';

/** `size`: bytes of the largest earlier replica. `copied`: of the smallest new one.
 * @typedef {{topic: string, partition: number, replicas: number[], adding: number[], removing: number[],
 *     size: Count, copied: Count}} Reassignment */

/** @param {{topic: string, partition: number}} r */
const nameOf = r => `${r.topic}-${r.partition}`;

/** @param {number[]} ids @param {number[]} without */
const listed = (ids, without) => ids.filter(id => !without.includes(id)).join(', ');

/** @returns {Promise<Reassignment[]>} */
async function running() {
    /** @type {{topics: {name: string, partitions: {partitionIndex: number, replicas: number[], addingReplicas: number[],
     *     removingReplicas: number[]}[]}[]}} */
    const { topics } = await call('ListPartitionReassignments', { topics: null });
    return topics.flatMap(t => t.partitions.map(p => ({
        topic: t.name, partition: p.partitionIndex, replicas: p.replicas, adding: p.addingReplicas, removing: p.removingReplicas,
        size: null, copied: null,
    }))).sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition);
}

/** Bytes by partition on one broker. null: it did not tell. An offline directory does not hide the others.
 * @param {number} node @param {Reassignment[]} moves */
async function sizesOn(node, moves) {
    const topics = [...new Set(moves.map(m => m.topic))]
        .map(topic => ({ topic, partitions: moves.filter(m => m.topic === topic).map(m => m.partition) }));
    /** @type {{results: {topics: {name: string, partitions: {partitionIndex: number, partitionSize: number}[]}[]}[]}=} */
    const answer = (await api('call', { api: 'DescribeLogDirs', request: { topics }, node }).catch(unlessRefused))?.answer;
    if (!answer?.results.length) return null;
    return new Map(answer.results.flatMap(dir => dir.topics).flatMap(t =>
        t.partitions.map(p => [nameOf({ topic: t.name, partition: p.partitionIndex }), p.partitionSize])));
}

/** @param {Reassignment[]} moves @param {Broker[]} brokers */
async function measure(moves, brokers) {
    const asked = brokers.filter(b => !b.error && moves.some(m => m.replicas.includes(b.id)));
    const sizes = await Promise.all(asked.map(b => sizesOn(b.id, moves.filter(m => m.replicas.includes(b.id)))));
    for (const m of moves) {
        const on = (/** @type {number[]} */ ids) =>
            asked.flatMap((b, i) => ids.includes(b.id) && sizes[i] ? sizes[i]?.get(nameOf(m)) ?? 0 : []);
        const old = on(m.replicas.filter(id => !m.adding.includes(id))), added = on(m.adding);
        m.size = old.length ? Math.max(...old) : null;
        m.copied = added.length && added.length === m.adding.length ? Math.min(...added) : null;
    }
}

/** @param {Reassignment} m */
const progress = ({ size, copied }) => size !== null && copied !== null
    && bar([{ title: `${bytes(copied)} of ${bytes(size)}`, value: Math.min(copied, size), colour: 0 }], size);

export function reassignments() {
    /** @type {Table<Reassignment>} */
    const table = new Table([
        words('Topic', m => m.topic, m => link('topic', m.topic), 'name'), figure('Partition', m => m.partition),
        words('From brokers', m => listed(m.replicas, m.adding)), words('To brokers', m => listed(m.replicas, m.removing)),
        { title: 'Size', show: m => bytes(m.size), style: 'number' }, { title: 'Copied', show: m => bytes(m.copied), style: 'number' },
        { title: '', show: progress },
    ], { empty: 'No partition is being reassigned.', size: 20 });
    const problem = h('div', 'stack');
    let asking = false;
    return {
        node: card('Reassignments', problem, table.node),
        /** The page does not wait for this, which is slow while there is no active controller. Only the rows shown are measured.
         * @param {Cluster} c */
        async refresh(c) {
            if (asking) return;
            asking = true;
            try {
                const moves = await running(), before = new Map(table.shown.map(m => [nameOf(m), m]));
                table.set(moves.map(m => {
                    const { size, copied } = before.get(nameOf(m)) ?? m;
                    return { ...m, size, copied };
                }));
                fill(problem);
                table.node.hidden = false;
                await measure(table.shown, c.brokers);
                table.turn(table.page);
            } catch (error) {
                fill(problem, notice('warn', 'Unknown.', messageOf(error)));
                table.node.hidden = true;
            }
            asking = false;
        },
    };
}
