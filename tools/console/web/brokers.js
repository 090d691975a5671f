// The brokers of the cluster, and its controllers.
import { api } from './api.js';
import { badge, card, fill, h, link } from './dom.js';
import { bytes, total } from './format.js';
import { headroom } from './headroom.js';
import { health, healthUnknown } from './overview.js';
import { reassignments } from './reassignments.js';
import { BROKER, settings } from './settings.js';
import { Table, figure, words } from './table.js';

/** @type {Record<ClusterNode['state'], Tone>} */
const TONES = { up: 'good', unknown: 'dim', behind: 'warn', slow: 'warn', silent: 'bad', fenced: 'bad', sick: 'bad' };
/** @type {Column<ClusterNode>} */
const STATE = { title: 'State', show: n => badge(TONES[n.state], n.state) };
/** @type {Column<ClusterNode>} */
const BROKER_STATE = {
    title: 'State',
    show: n => [badge(TONES[n.state], n.state), n.demoted && badge('warn', 'demoted'), n.cordoned && badge('warn', 'cordoned'),
        n.adding > 0 && badge('dim', `adding ${n.adding}`), n.removing > 0 && badge('dim', `removing ${n.removing}`)],
    style: 'badges',
};

/** @returns {Page} */
export function brokersPage() {
    /** @type {Table<ClusterNode & {dirs?: Dir[]}>} */
    const brokers = new Table([
        { title: 'Broker', order: b => b.id, show: b => b.dirs ? link('broker', `${b.id}`) : b.id }, BROKER_STATE,
        words('Address', b => b.address ?? '–'), words('Rack', b => b.rack ?? '–'), words('Version', b => b.version ?? '–'),
        figure('Leaders', b => b.leaders), figure('Replicas', b => b.replicas), figure('Out of sync', b => b.behind),
        figure('On disk', b => b.dirs?.length ? total(b.dirs.map(dir => dir.size)) : null, bytes),
    ]);
    /** @type {Table<ClusterNode>} */
    const voters = new Table([
        words('Node', n => `${n.id}`), words('Role', n => n.role ?? ''), STATE,
        figure('Committed offset', n => n.end), figure('Lag', n => n.lag),
    ], { empty: 'Not reported by the cluster.' });
    const state = h('div', 'stack'), id = h('span', 'dim'), moves = reassignments(), room = headroom();
    return {
        title: 'Brokers',
        actions: id,
        body: [state, card('', brokers.node), room.node, moves.node, card('Metadata quorum', voters.node)],
        async refresh() {
            const c = await api('cluster').catch(error => {
                room.forget();
                return healthUnknown(state)(error);
            });
            fill(id, 'Cluster ', h('code', '', c.id));
            fill(state, health(c));
            brokers.set(c.health.nodes.filter(n => n.broker).map(n => ({ ...n, dirs: c.brokers.find(b => b.id === n.id)?.dirs })));
            voters.set(c.health.nodes.filter(n => n.role));
            room.refresh(c);
            moves.refresh(c);
        },
    };
}

/** @param {string} id @returns {Page} */
export function brokerPage(id) {
    const { node, refresh } = settings(BROKER, id);
    return { title: `Broker ${id}`, body: node, refresh };
}
