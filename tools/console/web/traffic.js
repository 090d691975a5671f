// Bytes and requests per second across the cluster, by client, user or topic.
import { api } from './api.js';
import { card, fill, h, link, notice, refreshNow, select, unclipped } from './dom.js';
import { byteRate, many, short } from './format.js';
import { Table, figure, words } from './table.js';

/** @param {string | null} name null: the brokers did not attribute the traffic */
const named = name => name === null ? h('span', 'dim', '(other)') : unclipped(name || '(no id)');

/** @type {Column<Traffic>[]} */
const [CLIENT, USER, TOPIC] = [
    words('Client', t => t.client ?? '', t => named(t.client), 'name'), words('User', t => t.user ?? '', t => named(t.user), 'name'),
    words('Topic', t => t.topic ?? '', t => t.topic ? link('topic', t.topic) : named(null), 'name'),
];
/** In the order of enum traffic_order, after its first value.
 * @type {Column<Traffic>[]} */
const RATES = [figure('Bytes in', t => t.bytesIn, byteRate), figure('Bytes out', t => t.bytesOut, byteRate),
    figure('Requests/s', t => t.requests, short)];
/** @type {Column<Traffic>} */
const BATCH = figure('Records/batch', t => t.recordsPerBatch, short);
/** `by`: enum traffic_by. */
const GROUPINGS = [
    { label: 'By client', by: 1, names: [CLIENT, USER] }, { label: 'By user', by: 0, names: [USER] },
    { label: 'By topic', by: 2, names: [TOPIC] }, { label: 'By client and topic', by: 3, names: [CLIENT, USER, TOPIC] },
];

/** @param {string} [topic] only its records count */
export function traffic(topic) {
    const groupings = GROUPINGS.filter(g => !topic || !g.names.includes(TOPIC)), choice = select('Group by', groupings.map(g => g.label));
    const state = h('div', 'stack'), content = h('div'), note = h('p', 'dim');
    const tables = groupings.map(g => new Table([...g.names, ...RATES, BATCH],
        { size: 10, empty: 'No traffic.', find: t => [t.client, t.user, t.topic].join(' ') }));
    const show = () => content.replaceChildren(tables[choice.selectedIndex].node);
    choice.onchange = () => {
        show();
        refreshNow();
    };
    show();
    return {
        node: h('div', 'stack', state, card('', h('div', 'row tools', h('h2', '', 'Traffic'), choice), content, note)),
        async refresh() {
            const table = tables[choice.selectedIndex], order = RATES.indexOf(table.columns[table.sorted]) + 1;
            const { rows, missing, unlisted } = await api('traffic', { by: groupings[choice.selectedIndex].by, order, topic });
            table.set(rows);
            fill(state, missing.map(m => notice('warn', `Broker ${m.node} is not included.`, m.error)));
            fill(note, 'Means of the last 5 to 10 seconds, without replication.', unlisted > 0 && ` Not listed: ${many(unlisted, 'smaller row')}.`);
        },
    };
}
