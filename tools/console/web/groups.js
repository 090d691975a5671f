// The list of groups, and their lag in time.
import { api, unlessRefused } from './api.js';
import { badge, card, fill, h, link, notice } from './dom.js';
import { bound, count, least, millis } from './format.js';
import { Table, figure, words } from './table.js';

/** Of a table in one refresh: each is a fetch. A group that stands still costs none. */
const READS = 100;
/** After this a partition is read again if it had no record at the offset, or could not be read. */
const RETRY_MS = 10000;

/** `time`: when the first unread record was written; Infinity: there is none, as behind a transaction's marker.
 * @typedef {{place: string, time: Count, read: number}} Reading */

/** @param {Offset} o */
const firstUnread = o => Math.max(o.offset ?? 0, o.begin ?? 0);

/** @param {Offset} o */
const placeOf = o => `${o.topicId} ${firstUnread(o)}`;

/** @param {Offset} o */
const nameOf = o => `${o.topic} ${o.partition}`;

/** @param {Sum} ms */
export const showAge = ms => ms === 0 ? '0 s' : millis(ms);

/** How long the first unread record of each of a group's partitions has waited. */
export class Ages {
    constructor() {
        /** @type {Map<string, Reading>} */
        this.readings = new Map();
    }

    /** @param {Offset} o @returns {Count} ms */
    of(o) {
        const reading = this.readings.get(nameOf(o));
        if (!o.lag) return o.lag;
        return reading?.place === placeOf(o) && reading.time !== null ? Math.max(0, Date.now() - reading.time) : null;
    }

    /** Reads at most `most` partitions, first those that have waited longest for it, so that a stuck one is found.
     * @param {Offset[]} offsets @param {number} most @param {() => boolean} wanted */
    async learn(offsets, most, wanted) {
        const last = (/** @type {Offset} */ o) => this.readings.get(nameOf(o)) ?? { place: '', time: null, read: 0 };
        const due = offsets.filter(o => o.lag
            && (last(o).place !== placeOf(o) || (!Number.isFinite(last(o).time) && Date.now() - last(o).read > RETRY_MS)));
        for (const o of due.sort((a, b) => last(a).read - last(b).read).slice(0, most)) {
            if (!wanted()) return;
            const parts = [{ partition: o.partition, at: firstUnread(o), until: o.end }];
            const answer = await api('records', { topic: o.topic, parts, limit: 1, bytes: 0 }).catch(unlessRefused);
            const time = answer?.records.length ? answer.records[0].time : answer && answer.next[0] >= Number(o.end) ? Infinity : null;
            this.readings.set(nameOf(o), { place: placeOf(o), time, read: Date.now() });
        }
    }
}

/** A lag of 0 would hide that the group is going to skip records, or has records to read that its lag leaves out.
 * @template {Group | Offset} Row @returns {Column<Row>} */
export const lagColumn = () => ({
    title: 'Lag', order: row => row.lag, style: 'number',
    show: row => row.beyondEnd ? badge('bad', 'Offset beyond the end') : [count(row.lag), 'uncounted' in row && row.uncounted
        && h('div', 'warn small', `${least(row.uncounted.records) ? count(row.uncounted.records) : 'maybe'} more without an offset`)],
});

/** The time lags of a table's groups, by id.
 * @type {WeakMap<Table<Group>, {busy: boolean, groups: Map<string, {ages: Ages, ms: Sum}>}>} */
const learnt = new WeakMap();

/** Sets the rows. Then it finds the partition in which each group that is shown is furthest behind, and draws the table again.
 * @param {Table<Group>} table @param {Group[]} groups @param {string} [topic] only its partitions count */
export async function showGroups(table, groups, topic) {
    const state = learnt.get(table.set(groups)), behind = table.shown.filter(g => least(g.lag));
    if (!state || state.busy) return;
    state.busy = true;
    state.groups = new Map(behind.map(g => [g.id, state.groups.get(g.id) ?? { ages: new Ages(), ms: null }]));
    for (const [group, known] of state.groups) {
        const now = table.node.isConnected ? await api('group', { group }).catch(unlessRefused) : null;
        const offsets = now?.offsets.filter(o => !topic || o.topic === topic) ?? [];
        await known.ages.learn(offsets, Math.ceil(READS / behind.length), () => table.node.isConnected);
        const ages = offsets.map(o => known.ages.of(o));
        known.ms = bound(ages.reduce((/** @type {number} */ most, ms) => Math.max(most, ms ?? 0), 0), now !== null && !ages.includes(null));
    }
    state.busy = false;
    table.set(table.rows);
}

/** @param {boolean} missing */
export const groupsMissing = missing => missing && notice('warn', 'Some groups may be missing.', 'A coordinator is unavailable, or refuses access.');

/** @param {boolean} brief @returns {Table<Group>} */
export function groupTable(brief) {
    /** @type {Column<Group>[]} */
    const more = [words('Protocol', g => g.type), figure('Coordinator', g => g.node), figure('Topics', g => g.topics)];
    const state = { busy: false, groups: new Map() };
    /** @type {Table<Group>} */
    const table = new Table([
        words('Group', g => g.id, g => link('group', g.id), 'wide'),
        words('State', g => g.state, g => badge(g.state === 'Stable' ? 'good' : g.state === 'Empty' ? 'dim' : 'warn', g.state)),
        ...(brief ? [] : more),
        lagColumn(),
        { title: 'Time lag', show: g => showAge(least(g.lag) ? state.groups.get(g.id)?.ms ?? null : g.lag), style: 'number' },
    ], brief ? {} : { empty: 'No consumer groups.', find: g => g.id });
    learnt.set(table, state);
    return table;
}

/** @returns {Page} */
export function groupsPage() {
    const table = groupTable(false), state = h('div', 'stack');
    return {
        title: 'Groups',
        body: [state, card('', table.node)],
        async refresh() {
            const now = await api('groups');
            fill(state, groupsMissing(now.groupsMissing));
            showGroups(table, now.groups);
        },
    };
}
