// Where the time of requests goes, in one broker.
import { api, call, session } from './api.js';
import { address, card, fill, h, notice, select, titled, unclipped } from './dom.js';
import { bytes, nanos, sum, time } from './format.js';
import { Plot, bar, reach, reachChoice } from './plot.js';
import { Table, figure, words } from './table.js';

/** Their colours, in the order of a request's stamps. A fetch waits as long as its consumer wants, so that stage is left out. */
const STAGES = {
    produce: { throttled: 8, parsed: 0, queued: 1, appended: 2, written: 3, durable: 4, replicated: 7, answered: 5, sent: 6 },
    fetch: { throttled: 8, parsed: 0, read: 2, answered: 5, sent: 6 },
};
/** As the broker's own warning. */
const SLOW_FOLLOWER_NS = 500e6;

/** @param {keyof STAGES} kind @param {(stage: string) => number} took */
function pieces(kind, took) {
    return Object.entries(STAGES[kind]).map(([name, colour]) => ({ name, colour, value: took(name), title: `${name}: ${nanos(took(name))}` }));
}

/** @param {ReturnType<typeof pieces>} all */
const stacked = all => bar(all, sum(all.map(piece => piece.value)));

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
            // Only the delayed requests are in the mean of `throttled`.
            fill(whole, stacked(pieces(kind, stage => stage === 'throttled' ? 0 : of(stage)[0]?.mean ?? 0)));
            table.set(Object.entries(STAGES[kind]).flatMap(([stage, colour]) => of(stage).map(m => ({ ...m, stage, colour }))));
        },
    };
}

/** @param {Slow} s @param {string} stage */
const tookIn = (s, stage) => s.stages.find(({ name }) => name === stage)?.took ?? 0;

/** @param {Slow} s */
const piecesOf = s => pieces(s.fetch ? 'fetch' : 'produce', stage => tookIn(s, stage));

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

/** @param {string} name a broker's id; empty: the one that the console runs in, or else the first @returns {Page} */
export function latencyPage(name) {
    const plots = [new Plot('Produce latency', { produce50: 'median', produce99: 'p99', replicated99: 'followers p99' }, nanos),
        new Plot('Fetch read latency', { read50: 'median', read99: 'p99' }, nanos)];
    const kinds = [stages('produce'), stages('fetch')], state = h('div', 'stack'), choice = select('Broker', []);
    let node = name ? Number(name) : undefined;
    choice.onchange = () => location.assign(address('latency', { name: choice.value }));
    /** @type {Table<Slow>} */
    const slow = new Table([
        words('Ended', s => time(s.time), s => time(s.time).slice(11, 19)), words('Request', s => s.fetch ? 'Fetch' : 'Produce'),
        words('Client', s => s.client, s => unclipped(s.client), 'name'), words('Partition', partitionOf, s => titled(partitionOf(s)), 'name'),
        figure('Size', s => s.bytes, bytes), figure('Duration', s => s.took, nanos), figure('Slowest follower', s => s.follower, id => id ?? '–'),
        words('Longest stage', s => piecesOf(s).reduce((a, b) => b.value > a.value ? b : a).name), { title: '', show: s => stacked(piecesOf(s)) },
    ], { size: 10 });
    return {
        title: 'Latency',
        actions: [choice, reachChoice()],
        body: [state, h('div', 'grid', [...plots, ...kinds].map(part => part.node)), card('Slowest recent requests', slow.node)],
        async refresh() {
            /** @type {number[]} */
            const ids = (await call('Metadata', { topics: [] })).brokers.map((/** @type {{nodeId: number}} */ b) => b.nodeId);
            node ??= session.inside ? (await api('broker')).node : Math.min(...ids);
            // Before the broker is asked, so that another can be chosen if it fails.
            fill(choice, [...new Set([...ids, node])].sort((a, b) => a - b)
                .map(id => h('option', { value: `${id}`, defaultSelected: id === node }, `Broker ${id}`)));
            const broker = await api('broker', { ...reach, node });
            plots.forEach(plot => plot.set(broker.past));
            kinds.forEach(kind => kind.set(broker.metrics));
            slow.set(broker.slow.sort((a, b) => b.took - a.took));
            fill(state, followerWarnings(slow.rows));
        },
    };
}
