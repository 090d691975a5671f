// The list of topics.
import { api, call } from './api.js';
import { address, badge, card, h, link, refreshNow } from './dom.js';
import { ago, bytes, short } from './format.js';
import { action, dialog, field, pairs } from './forms.js';
import { Table, figure, words } from './table.js';

/** What the cluster has for a change; the console waits a little longer. */
export const timeoutMs = 6000;

/** @type {Column<Topic>[]} */
export const TOPIC_COLUMNS = [
    words('Topic', t => t.name, t => [link('topic', t.name), t.internal && badge('dim', 'internal'),
        t.offline > 0 && badge('bad', `${t.offline} offline`), t.under > 0 && badge('warn', `${t.under} under-replicated`),
        t.moving > 0 && badge('dim', `${t.moving} being reassigned`)], 'wide'),
    figure('Partitions', t => t.partitions),
    figure('Replicas', t => t.replicas),
    figure('Records', t => t.records),
    figure('Size', t => t.size, bytes),
    figure('Records/s', t => t.rate, short),
    figure('Last write seen', t => t.written, at => ago(at && Date.now() - at)),
    figure('Groups', t => t.groups),
];

function create() {
    const number = () => h('input', { type: 'number', min: '1', placeholder: "The broker's default" });
    const name = h('input', { required: true }), partitions = number(), replicas = number();
    const settings = h('textarea', { rows: 3, placeholder: 'retention.ms=7d' });
    const body = [field('Name', name), field('Partitions', partitions), field('Replicas', replicas), field('Settings', settings)];
    dialog('New topic', body, 'Create', async () => {
        const topic = {
            name: name.value.trim(), numPartitions: Number(partitions.value || -1), replicationFactor: Number(replicas.value || -1),
            configs: pairs(settings.value).map(({ key, value }) => ({ name: key, value })),
        };
        await call('CreateTopics', { topics: [topic], timeoutMs });
        location.assign(address('topic', { name: topic.name }));
    });
}

/** @returns {Page} */
export function topicsPage() {
    const internal = h('input', { type: 'checkbox', onchange: refreshNow });
    const table = new Table(TOPIC_COLUMNS,
        { empty: 'No topics, or none that you may see.', find: t => t.name, tools: h('label', '', internal, ' Show internal topics') });
    return {
        title: 'Topics',
        actions: action('New topic', create, 'primary'),
        body: card('', table.node),
        async refresh() {
            table.set((await api('topics')).topics.filter(t => internal.checked || !t.internal));
        },
    };
}
