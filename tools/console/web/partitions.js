// The partitions that a finding is about.
import { api } from './api.js';
import { address, badge, card, fill, h, link, select } from './dom.js';
import { many } from './format.js';
import { health, healthUnknown } from './overview.js';
import { Table, figure, words } from './table.js';

/** By the names of the API.
 * @type {Map<string, [Tone, string]>} */
const TROUBLES = new Map([
    ['offline', ['bad', 'without a leader']], ['below-min-isr', ['bad', 'below min.insync.replicas']],
    ['stalled', ['bad', 'a replica does not respond']], ['doubtful', ['warn', 'may refuse writes']],
    ['under-replicated', ['warn', 'under-replicated']], ['moving', ['dim', 'being reassigned']],
]);

/** @param {number[]} replicas @param {number[]} inSync */
export const replicaBadges = (replicas, inSync) => replicas.map(id => inSync.includes(id) ? badge('good', id) : badge('warn', `${id} out of sync`));

/** @param {string} _name @param {URLSearchParams} query may name a trouble, or a broker @returns {Page} */
export function partitionsPage(_name, query) {
    const names = [...TROUBLES.keys()], trouble = query.get('trouble') ?? '', broker = /^\d{1,9}$/.exec(query.get('broker') ?? '')?.[0];
    const choice = select('Problem', ['Any problem', ...[...TROUBLES.values()].map(([, label]) => label)]);
    choice.selectedIndex = names.indexOf(trouble) + 1;
    choice.onchange = () => location.assign(address('partitions', { trouble: names[choice.selectedIndex - 1] ?? '', ...broker && { broker } }));
    /** @type {Table<Troubled>} */
    const table = new Table([
        words('Topic', p => p.topic, p => [h('a', { href: address('topic', { name: p.topic, tab: 'Partitions' }) }, p.topic),
            p.internal && badge('dim', 'internal')], 'wide'),
        figure('Partition', p => p.partition),
        { title: 'Leader', order: p => p.leader, show: p => p.leader === null ? badge('bad', 'none') : link('broker', `${p.leader}`) },
        { title: 'Replicas', order: p => p.inSync.length - p.replicas.length, show: p => replicaBadges(p.replicas, p.inSync), style: 'badges' },
        words('Problem', p => p.troubles.join(), p => p.troubles.map(name => badge(...TROUBLES.get(name) ?? ['dim', name])), 'badges'),
    ], { empty: 'No such partition at the moment.', find: p => p.topic, tools: choice });
    const state = h('div', 'stack'), note = h('p', 'dim');
    return {
        title: broker ? `Partitions with a problem on broker ${broker}` : 'Partitions with a problem',
        body: [state, card('', table.node, note)],
        async refresh() {
            const c = await api('cluster', { troubled: { trouble, broker } }).catch(healthUnknown(state));
            fill(state, health(c));
            table.set(c.troubled ?? []);
            fill(note, c.unlisted ? `Not listed: ${many(c.unlisted, 'more partition')}.` : '');
        },
    };
}
