// Who is connected to the brokers, and how much they send and receive.
import { api, session } from './api.js';
import { badge, card, fill, h, notice, refreshNow, titled, unclipped } from './dom.js';
import { ago, count, many, short } from './format.js';
import { Plot, reach, reachChoice } from './plot.js';
import { Table, figure, words } from './table.js';
import { traffic } from './traffic.js';

/** @typedef {Connection & {connections: number}} Client */

/** Clients such as librdkafka open spare connections, and close them in the middle of SASL. Those are left out
 * if the same client has authenticated on another. A connection that the broker has refused always stays.
 * @param {Connection[]} connections */
function withoutSpares(connections) {
    const keyOf = (/** @type {Connection} */ c) => JSON.stringify([c.id, c.address, c.listener]);
    const authenticated = new Set(connections.filter(c => c.user !== null).map(keyOf));
    return connections.filter(c => c.user !== null || c.refused || !authenticated.has(keyOf(c)));
}

/** @param {Connection[]} connections @returns {Client[]} */
function byClient(connections) {
    /** @type {Map<string, Client>} */
    const clients = new Map();
    for (const c of withoutSpares(connections)) {
        const key = JSON.stringify([c.id, c.address, c.user, c.listener]), had = clients.get(key);
        clients.set(key, !had ? { ...c, connections: Number(c.open) } : {
            ...c, software: c.software || had.software, connections: had.connections + Number(c.open), produces: had.produces + c.produces,
            fetches: had.fetches + c.fetches, lookups: had.lookups + c.lookups, others: had.others + c.others,
            quiet: Math.min(had.quiet, c.quiet), throttled: had.throttled || c.throttled,
        });
    }
    return [...clients.values()].sort((a, b) => a.id.localeCompare(b.id) || a.address.localeCompare(b.address));
}

/** It asks for the way again and again, and never arrives. So do our own health checks.
 * @param {Client} c */
const isLost = c => c.lookups >= 3 && !(c.produces + c.fetches + c.others) && !c.software.startsWith('sluice ');

/** @param {string} first @param {Child} second */
const twoLines = (first, second) => [h('div', '', unclipped(first)), h('div', 'dim', second)];

/** @returns {Page} */
export function clientsPage() {
    const state = h('div', 'stack'), whose = h('h2'), rates = traffic(), note = h('p', 'dim');
    const internal = h('input', { type: 'checkbox', onchange: refreshNow });
    const plots = [new Plot('Connections', { connections: 'open' }, short),
        new Plot('Requests per second', { produces: 'produce', fetches: 'fetch' }, short)];
    /** @type {Table<Client>} */
    const table = new Table([
        words('Client', c => c.id, c => twoLines(c.id || '(no id)', [isLost(c) && badge('warn', 'metadata only'),
            c.throttled && badge('warn', 'throttled'), c.internal && badge('dim', 'internal'), ' ', titled(c.software)]), 'name'),
        words('User', c => c.user ?? '', c => c.user === null ? badge('warn', 'not authenticated') : titled(c.user), 'name'),
        words('Address', c => c.address, c => twoLines(c.address, c.listener), 'name'),
        figure('Open', c => c.connections), figure('Produces', c => c.produces), figure('Fetches', c => c.fetches),
        figure('Active', c => c.quiet, ago),
    ], { find: c => [c.id, c.software, c.user, c.address, c.listener].join(' '), tools: h('label', '', internal, ' Show internal connections') });

    async function refreshConnections() {
        const { connections, unlisted } = await api('clients');
        const lost = table.set(byClient(connections.filter(c => internal.checked || !c.internal))).rows.filter(isLost).length;
        fill(note, unlisted > 0 && `${count(unlisted)} more connections are not listed.`);
        fill(state, lost > 0 && notice('warn', `${many(lost, 'client')} sent only Metadata requests.`,
            'A client that fails may be unable to reach the address in advertised.listeners: run sluice doctor on its host.'));
    }

    async function refreshPlots() {
        const { node, past } = await api('broker', reach);
        fill(whose, `Broker ${node}`);
        plots.forEach(plot => plot.set(past));
    }

    return {
        title: 'Clients',
        body: [state, rates.node, card('Connections', table.node, note),
            session.inside && h('div', '', h('div', 'row tools', whose, reachChoice()), h('div', 'grid', plots.map(plot => plot.node)))],
        async refresh() {
            await Promise.all([rates.refresh(), refreshConnections(), session.inside && refreshPlots()]);
        },
    };
}
