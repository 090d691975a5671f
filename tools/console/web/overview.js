// The first page: is all well, and what goes on.
import { api, session, unlessRefused } from './api.js';
import { address, card, fill, h, notice, tiles } from './dom.js';
import { byteRate, bytes, capital, count, many, millis, nanos, short } from './format.js';
import { groupTable, showGroups } from './groups.js';
import { mirrorWarnings } from './mirrors.js';
import { Plot, reach, reachChoice, youngHistory } from './plot.js';
import { unreported, untilFull } from './storage.js';
import { Table } from './table.js';
import { TOPIC_COLUMNS } from './topics.js';

/** @type {Record<Verdict, Tone>} */
const TONES = { healthy: 'good', degraded: 'warn', unknown: 'warn', unavailable: 'bad' };

/** @param {string} text */
const sentence = text => `${capital(text)}.`;

/** @param {Cluster} c */
function diskWarnings(c) {
    return c.brokers.flatMap(b => b.dirs.flatMap(dir => {
        const where = `${dir.path} of broker ${b.id}`, left = untilFull(c, dir);
        if (dir.error) return `${where} is offline.`;
        if (left !== null && left < 86400000) return `${where} will be full in ${millis(left)} at the current rate.`;
        return dir.total && dir.usable !== null && dir.usable < dir.total / 20 ? `${where} has ${bytes(dir.usable)} left.` : [];
    }));
}

/** With a link to the partitions that it is about.
 * @param {Cluster} c @param {Finding} finding */
function explained(c, { text, trouble, node, level }) {
    const away = level !== 'warning' && c.health.nodes.some(n => n.id === node && n.replicas && ['fenced', 'silent'].includes(n.state));
    const href = address('partitions', trouble ? { trouble } : { broker: `${node}` });
    return [sentence(text), (trouble || away) && [' ', h('a', { href }, 'Show partitions')]];
}

/** What the figures of the overview leave out.
 * @param {Cluster} c */
function omissions(c) {
    const brokers = unreported(c).map(m => m.node), left = [
        c.unknown > 0 && `the records and the lag of ${many(c.unknown, 'unavailable partition')}`,
        c.groupsMissing && 'groups whose offsets cannot be read',
        brokers.length > 0 && `the disks of broker${brokers.length > 1 ? 's' : ''} ${brokers.join(', ')}`,
    ].filter(Boolean);
    return left.length > 0 && notice('warn', 'Some figures are incomplete.', `They leave out ${left.join('; ')}.`);
}

/** The verdict of `sluice status`, with its reasons and warnings.
 * @param {Cluster} c */
export function health(c) {
    const { verdict, findings } = c.health;
    const reasons = findings.filter(f => f.level !== 'warning').map(f => explained(c, f));
    const warnings = [...findings.filter(f => f.level === 'warning').map(f => explained(c, f)), ...diskWarnings(c)];
    const lines = (/** @type {Child[]} */ texts) => texts.length > 1 ? texts.map(text => h('div', '', text)) : texts[0];
    const well = c.health.nodes.some(n => n.adding) ? 'All nodes serve, and only replicas that are being added may be out of sync.'
        : 'All nodes are up, and all replicas are in sync.';
    return [
        notice(TONES[verdict], sentence(verdict), lines(reasons) ?? well),
        warnings.length > 0 && notice('warn', 'Needs attention.', lines(warnings)),
    ];
}

/** A handler for a failed refresh, after which the last verdict must not stay on the page.
 * @param {HTMLElement} state */
export const healthUnknown = state => (/** @type {unknown} */ error) => {
    fill(state, notice('warn', 'Unknown.', 'The cluster could not be checked. The figures below may be out of date.'));
    throw error;
};

function firstSteps() {
    return card('Start here',
        h('p', '', 'There are no topics, or none that you may see. Create one on the Topics page, or from a terminal:'),
        h('pre', '', "sluice topic create greetings\necho 'hello' | sluice produce greetings\nsluice consume greetings --to end"));
}

/** @returns {Page} */
export function overviewPage() {
    const state = h('div', 'stack'), mirrors = h('div', 'stack'), figures = h('div', 'tiles');
    const ofCluster = [new Plot('Records per second', { rate: 'written' }, short), new Plot('Total consumer lag', { lag: 'records' }, short)];
    const ofBroker = !session.inside ? [] : [
        new Plot('Throughput', { bytesIn: 'in', bytesOut: 'out' }, byteRate),
        new Plot('Produce latency', { produce50: 'median', produce99: 'p99' }, nanos)];
    const topics = new Table(TOPIC_COLUMNS.filter(c => ['Topic', 'Records', 'Size', 'Records/s'].includes(c.title)));
    const groups = groupTable(true);
    let asking = false;
    // The page does not wait for this, which is slow while the state topic has no leader.
    async function learnMirrors(/** @type {boolean} */ outage) {
        if (asking) return;
        asking = true;
        const now = await api('mirrors').catch(unlessRefused);
        // Outside of an outage the error is a missing permission, which is no news.
        fill(mirrors, mirrorWarnings(now?.mirrors ?? []), outage && now?.error && notice('warn', 'The state of mirrors is unknown.', now.error));
        asking = false;
    }
    return {
        title: 'Overview',
        actions: reachChoice(),
        body: [state, mirrors, figures, h('div', 'grid', [...ofCluster, ...ofBroker].map(plot => plot.node),
            card('Busiest topics', topics.node), card('Groups with the highest lag', groups.node))],
        async refresh() {
            const [c, own] = await Promise.all([api('cluster', reach), session.inside ? api('broker', reach).catch(unlessRefused) : null])
                .catch(healthUnknown(state));
            const brokers = c.health.nodes.filter(n => n.broker), running = brokers.filter(n => !['fenced', 'silent'].includes(n.state));
            const connections = own?.metrics.find(m => m.name === 'sluice_net_connections')?.value;
            fill(state, health(c), omissions(c), !c.topics && firstSteps());
            fill(figures, tiles({
                Brokers: running.length < brokers.length ? `${running.length} of ${brokers.length}` : brokers.length,
                Topics: count(c.topics), Partitions: count(c.partitions), Groups: count(c.groups), 'On disk': bytes(c.size),
                ...(own && { [`Connections to broker ${own.node}`]: count(connections) }),
            }));
            ofCluster.forEach(plot => plot.set(c.past, youngHistory()));
            ofBroker.forEach(plot => plot.setOfBroker(own));
            topics.set(c.busiest);
            showGroups(groups, c.behind);
            learnMirrors(c.health.verdict === 'unavailable');
        },
    };
}
