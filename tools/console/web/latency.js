// Where the time of requests goes: the slowest ones of the cluster, and one broker's by API and by stage.
import { api, call, session } from './api.js';
import { address, card, fill, h, notice, select, titled, unclipped } from './dom.js';
import { bytes, nanos, sum, time } from './format.js';
import { Plot, bar, reach, reachChoice } from './plot.js';
import { Table, figure, words } from './table.js';

/** @type {Record<string, number>} */
const COLOURS = {
    throttled: 8, coordinator: 9, controller: 9, leader: 9, parsed: 0, queued: 1, appended: 2, read: 2, handled: 2, written: 3, durable: 4,
    replicated: 7, answered: 5, sent: 6,
};
/** In the order of a request's stamps. A fetch waits as long as its consumer wants, so that stage is left out. */
const STAGES = {
    produce: ['throttled', 'coordinator', 'parsed', 'queued', 'appended', 'written', 'durable', 'replicated', 'answered', 'sent'],
    fetch: ['throttled', 'parsed', 'read', 'answered', 'sent'],
};
/** Their means are of the few requests that pass them. */
const RARE_STAGES = ['throttled', 'coordinator'];
const PEER_STAGES = ['coordinator', 'controller', 'leader'];
/** As the broker's own warning. */
const SLOW_FOLLOWER_NS = 500e6;

/** @param {Slow['stages']} all */
const stacked = all => bar(all.map(({ name, took }) => ({ name, colour: COLOURS[name] ?? 6, value: took, title: `${name}: ${nanos(took)}` })),
    sum(all.map(stage => stage.took)));

/** @param {keyof STAGES} kind */
function stages(kind) {
    const whole = h('div', 'stages');
    /** @type {Table<Metric & {stage: string, colour: number}>} */
    const table = new Table([
        { title: 'Stage', show: m => h('span', `legend c${m.colour}`, m.stage) },
        { title: '', show: m => h('span', 'dim', m.about.split(': ')[1]), style: 'prose' },
        figure('Mean', m => m.mean, nanos), figure('p99', m => m.p99, nanos),
    ]);
    return {
        node: card(`Recent ${kind} latency by stage`, whole, table.node),
        /** @param {Metric[]} metrics */
        set(metrics) {
            const of = (/** @type {string} */ stage) => metrics.filter(m => m.name === `sluice_${kind}_stage_ns` && m.labels === `stage="${stage}"`);
            fill(whole, stacked(STAGES[kind].map(name => ({ name, took: RARE_STAGES.includes(name) ? 0 : of(name)[0]?.mean ?? 0 }))));
            table.set(STAGES[kind].flatMap(stage => of(stage).map(m => ({ ...m, stage, colour: COLOURS[stage] }))));
        },
    };
}

/** @param {Slow} s @param {string} stage */
const tookIn = (s, stage) => s.stages.find(({ name }) => name === stage)?.took ?? 0;

/** @param {Slow} s */
const longestStage = s => s.stages.reduce((a, b) => b.took > a.took ? b : a, { name: '–', took: 0 }).name;

/** The other node that made it slow. Every replicated write has a last follower, which is not to blame for another stage.
 * @param {Slow} s */
function waitedFor(s) {
    const longest = longestStage(s), matters = (/** @type {string} */ stage) => stage === longest || tookIn(s, stage) >= SLOW_FOLLOWER_NS;
    const peer = s.stages.find(({ name }) => PEER_STAGES.includes(name));
    if (longest === 'throttled') return 'its quota';
    if (peer && s.peer !== null && peer.took > tookIn(s, 'replicated') && matters(peer.name)) return `${peer.name} ${s.peer}`;
    return s.follower !== null && matters('replicated') ? `follower ${s.follower}` : '–';
}

/** @param {Slow} s */
const partitionOf = s => s.topic ? `${s.topic}-${s.partition}` : '–';

/** One for each follower.
 * @param {Slow[]} requests the slowest first */
function followerWarnings(requests) {
    const delayed = requests.filter(s => s.follower !== null && tookIn(s, 'replicated') >= SLOW_FOLLOWER_NS);
    return delayed.filter(s => s === delayed.find(first => first.follower === s.follower)).map(s =>
        notice('warn', `Broker ${s.follower} is a slow follower.`,
            `A write with acks=all waited ${nanos(tookIn(s, 'replicated'))} for it. Check its disk, CPU and network.`));
}

function slowest() {
    const state = h('div', 'stack');
    /** @type {Table<Slow>} */
    const table = new Table([
        words('Ended', s => time(s.time), s => time(s.time).slice(11, 19)), figure('Broker', s => s.node, id => `${id}`),
        words('Request', s => s.request, s => h('span', { title: `${bytes(s.bytes)}, correlation id ${s.correlation ?? 'unknown'}` }, s.request)),
        words('Client', s => s.client, s => unclipped(s.client), 'name'), words('Partition', partitionOf, s => titled(partitionOf(s)), 'name'),
        figure('Duration', s => s.took, nanos), words('Longest stage', longestStage), words('Waited for', waitedFor),
        { title: '', show: s => stacked(s.stages) },
    ], { size: 10, find: s => [s.request, s.client, partitionOf(s), s.correlation].join(' ') });
    return {
        node: h('div', 'stack', state, card('Slowest recent requests of all running brokers', table.node)),
        async refresh() {
            const { slow, missing } = await api('slow');
            table.set(slow);
            fill(state, missing.map(m => notice('warn', `Broker ${m.node} is not included.`, m.error)), followerWarnings(slow));
        },
    };
}

/** @param {string} name a broker's id; empty: the one that the console runs in, or else the first @returns {Page} */
export function latencyPage(name) {
    const plots = [new Plot('Produce latency', { produce50: 'median', produce99: 'p99', replicated99: 'followers p99' }, nanos),
        new Plot('Fetch read latency', { read50: 'median', read99: 'p99' }, nanos)];
    const kinds = [stages('produce'), stages('fetch')], slow = slowest(), choice = select('Broker', []);
    let node = name ? Number(name) : undefined;
    choice.onchange = () => location.assign(address('latency', { name: choice.value }));
    /** @type {Table<ApiLatency>} */
    const apis = new Table([words('Request', a => a.name), figure('Count', a => a.requests), figure('Mean', a => a.mean, nanos),
        figure('p99 at most', a => a.p99, nanos)], { size: 10 });

    async function refreshBroker() {
        /** @type {number[]} */
        const ids = (await call('Metadata', { topics: [] })).brokers.map((/** @type {{nodeId: number}} */ b) => b.nodeId);
        node ??= session.inside ? (await api('broker')).node : Math.min(...ids);
        // Before the broker is asked, so that another can be chosen if it fails.
        fill(choice, [...new Set([...ids, node])].sort((a, b) => a - b)
            .map(id => h('option', { value: `${id}`, defaultSelected: id === node }, `Broker ${id}`)));
        const broker = await api('broker', { ...reach, node });
        plots.forEach(plot => plot.set(broker.past));
        kinds.forEach(kind => kind.set(broker.metrics));
        apis.set(broker.apis.sort((a, b) => (b.mean ?? -1) - (a.mean ?? -1)));
    }

    return {
        title: 'Latency',
        body: [slow.node, h('div', 'row tools', h('h2', '', 'One broker'), choice, reachChoice()),
            h('div', 'grid', [...plots, ...kinds].map(part => part.node)), card('Recent latency by API', apis.node)],
        async refresh() {
            // Each part is shown even if the other fails.
            for (const part of await Promise.allSettled([refreshBroker(), slow.refresh()])) {
                if (part.status === 'rejected') throw part.reason;
            }
        },
    };
}
