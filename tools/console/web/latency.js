// Where the time of requests goes, in the broker that the console runs in.
import { api } from './api.js';
import { card, fill, h } from './dom.js';
import { bytes, nanos, sum, time } from './format.js';
import { Plot, bar, reach, reachChoice } from './plot.js';
import { Table, figure, words } from './table.js';

/** In the order of a request's stamps. A fetch waits as long as its consumer wants, so that stage is left out. */
const STAGES = {
    produce: ['parsed', 'queued', 'appended', 'written', 'durable', 'answered', 'sent'],
    fetch: ['parsed', '', 'read', '', '', 'answered', 'sent'],
};

/** @param {keyof STAGES} kind @param {number[]} took by stage */
function pieces(kind, took) {
    return STAGES[kind].map((name, colour) => ({ name, colour, value: took[colour], title: `${name}: ${nanos(took[colour])}` }))
        .filter(piece => piece.name);
}

/** @param {ReturnType<typeof pieces>} all */
const stacked = all => bar(all, sum(all.map(piece => piece.value)));

/** @param {keyof STAGES} kind */
function stages(kind) {
    const whole = h('div', 'stages');
    /** @type {Table<Metric & {colour: number}>} */
    const table = new Table([
        { title: 'Stage', show: m => h('span', `legend c${m.colour}`, STAGES[kind][m.colour]) },
        { title: '', show: m => h('span', { className: 'dim', title: m.about }, m.about.split(': ')[1]), style: 'wide' },
        figure('Mean', m => m.mean, nanos), figure('p99', m => m.p99, nanos),
    ]);
    return {
        node: card(`Recent ${kind} latency by stage`, whole, table.node),
        /** @param {Metric[]} metrics */
        set(metrics) {
            const rows = STAGES[kind].map(name =>
                metrics.find(m => m.name === `sluice_${kind}_stage_ns` && m.labels === `stage="${name}"`));
            fill(whole, stacked(pieces(kind, rows.map(m => m?.mean ?? 0))));
            table.set(rows.flatMap((m, colour) => m ? [{ ...m, colour }] : []));
        },
    };
}

/** @returns {Page} */
export function latencyPage() {
    const plots = [new Plot('Produce latency', { produce50: 'median', produce99: 'p99' }, nanos),
        new Plot('Fetch read latency', { read50: 'median', read99: 'p99' }, nanos)];
    const kinds = [stages('produce'), stages('fetch')], whose = h('span', 'dim');
    const piecesOf = (/** @type {Slow} */ s) => pieces(s.fetch ? 'fetch' : 'produce', s.stages);
    /** @type {Table<Slow>} */
    const slow = new Table([
        words('Ended', s => time(s.time)), words('Request', s => s.fetch ? 'Fetch' : 'Produce'), words('Client', s => s.client),
        figure('Size', s => s.bytes, bytes), figure('Duration', s => s.took, nanos),
        words('Longest stage', s => piecesOf(s).reduce((a, b) => b.value > a.value ? b : a).name),
        { title: '', show: s => stacked(piecesOf(s)), style: 'wide' },
    ], { size: 10 });
    return {
        title: 'Latency',
        actions: [whose, reachChoice()],
        body: [h('div', 'grid', [...plots, ...kinds].map(part => part.node)), card('Slowest recent requests', slow.node)],
        async refresh() {
            const own = await api('broker', reach);
            fill(whose, `Broker ${own.node}`);
            plots.forEach(plot => plot.set(own.past));
            kinds.forEach(kind => kind.set(own.metrics));
            slow.set(own.slow.sort((a, b) => b.took - a.took));
        },
    };
}
