// The list of groups, and their lag in time.
import { api, unlessRefused } from './api.js';
import { badge, card, link } from './dom.js';
import { count, millis } from './format.js';
import { Table, figure, words } from './table.js';

/** When the record at a committed offset was written. A group that stands still costs one read.
 * @type {Map<string, Count>} */
const written = new Map();
/** Tables whose times are being read. */
const learning = new WeakSet();

/** @param {Offset} o */
const keyOf = o => `${o.topic} ${o.partition} ${o.offset}`;

/** How long the first unread record has waited, ms.
 * @param {Offset | undefined} o @returns {Count} */
export function age(o) {
    const at = o?.lag ? written.get(keyOf(o)) : null;
    return at ? Date.now() - at : o?.lag === 0 ? 0 : null;
}

/** @param {Offset | undefined} o */
export const showAge = o => o?.lag === 0 ? '0 s' : millis(age(o));

/** Reads the times of the rows that are shown, and draws the table again.
 * @template Row @param {Table<Row>} table @param {(row: Row) => Offset | undefined} offsetOf */
export async function learnAges(table, offsetOf) {
    if (learning.has(table)) return;
    learning.add(table);
    if (written.size > 10000) written.clear();
    for (const o of table.shown.map(offsetOf)) {
        if (!o?.lag || o.offset === null || written.has(keyOf(o)) || !table.node.isConnected) continue;
        const parts = [{ partition: o.partition, at: o.offset, until: o.end }];
        const answer = await api('records', { topic: o.topic, parts, limit: 1, bytes: 0 }).catch(unlessRefused);
        written.set(keyOf(o), answer?.records[0]?.time ?? null);
    }
    learning.delete(table);
    table.set(table.rows);
}

/** A lag of 0 would hide that the group is going to skip records.
 * @template {Group | Offset} Row @returns {Column<Row>} */
export const lagColumn = () => ({
    title: 'Lag', order: row => row.lag, style: 'number',
    show: row => row.beyondEnd ? badge('bad', 'Offset beyond the end') : count(row.lag),
});

/** @param {boolean} brief @returns {Table<Group>} */
export function groupTable(brief) {
    /** @type {Column<Group>[]} */
    const more = [words('Protocol', g => g.type), figure('Coordinator', g => g.node), figure('Topics', g => g.topics)];
    return new Table([
        words('Group', g => g.id, g => link('group', g.id), 'wide'),
        words('State', g => g.state, g => badge(g.state === 'Stable' ? 'good' : g.state === 'Empty' ? 'dim' : 'warn', g.state)),
        ...(brief ? [] : more),
        lagColumn(),
        { title: 'Time lag', show: g => showAge(g.worst), style: 'number' },
    ], brief ? {} : { empty: 'No consumer groups.', find: g => g.id });
}

/** @returns {Page} */
export function groupsPage() {
    const table = groupTable(false);
    return {
        title: 'Groups',
        body: card('', table.node),
        async refresh() {
            learnAges(table.set((await api('groups')).groups), group => group.worst);
        },
    };
}
