// One group: its members, its offsets, and moving them.
import { CONFIRMED, api, call } from './api.js';
import { address, card, fill, h, link, notice, select, tiles } from './dom.js';
import { count, decode, many, short, sum, time } from './format.js';
import { action, destroy, dialog, field, placeInput, zone } from './forms.js';
import { Ages, lagColumn, showAge } from './groups.js';
import { Plot, reach, reachChoice, youngHistory } from './plot.js';
import { Table, figure, words } from './table.js';

/** @typedef {{topicName: string, partitions: number[]}} Share */
/** @typedef {{memberId: string, clientId: string, clientHost: string, shares: Share[]}} Member */

const DESCRIBE = new Map([['consumer', 'ConsumerGroupDescribe'], ['share', 'ShareGroupDescribe'], ['streams', 'StreamsGroupDescribe']]);

/** ConsumerProtocolAssignment. Its bytes are a client's, and may be anything.
 * @param {string} base64 @returns {Share[]} */
function assignment(base64) {
    const data = decode(base64), view = new DataView(data.buffer);
    let at = 2;
    const skip = (/** @type {number} */ n) => (at += n) - n;
    /** @template T @param {() => T} item */
    const list = item => Array.from({ length: Math.min(view.getInt32(skip(4)), data.length) }, item);
    try {
        return list(() => ({
            topicName: new TextDecoder().decode(data.subarray(skip(view.getUint16(skip(2))), at)),
            partitions: list(() => view.getInt32(skip(4))),
        }));
    } catch {
        return [];
    }
}

/** @param {Group} group @returns {Promise<Member[]>} */
async function membersOf({ id, type, node }) {
    const name = DESCRIBE.get(type.toLowerCase());
    const [described] = (await call(name ?? 'DescribeGroups', name ? { groupIds: [id] } : { groups: [id] }, node)).groups;
    return described.members.map((/** @type {any} */ m) => ({
        ...m, shares: described.protocolType === 'consumer' ? assignment(m.memberAssignment) : m.assignment?.topicPartitions ?? [],
    }));
}

/** It commits nothing: its offsets are the start offsets of its partitions.
 * @param {Group} group */
const isShare = group => group.type.toLowerCase() === 'share';

/** @param {Group} group */
const leftOut = ({ uncounted }) => uncounted && notice('warn', `The lag leaves out ${many(uncounted.partitions, 'partition')} without a committed offset.`,
    `The group will read or skip ${many(uncounted.records, 'record')} there, as its offset reset policy says.`);

/** Shows what the console makes of a reset, and commits just that.
 * @param {Group} group @param {{to: string, at: number | string, topic?: string, partition?: number}} wanted */
async function preview(group, wanted) {
    const { moves } = await api('reset', { group: group.id, ...wanted });
    /** @type {Table<Move>} */
    const table = new Table([
        words('Topic', m => m.topic), figure('Partition', m => m.partition), figure('Current offset', m => m.offset), figure('New offset', m => m.to),
    ], { size: 10 });
    // An offset may lie outside of the log, where there are no records to read or to skip.
    const from = (/** @type {Move} */ m) => Math.min(Math.max(m.offset ?? m.to, m.begin), m.end);
    const total = (/** @type {number} */ sign) => sum(moves.map(m => Math.max(0, sign * (m.to - from(m)))));
    const deleted = sum(moves.map(m => Math.max(0, m.begin - (m.offset ?? m.begin))));
    const fresh = moves.filter(m => m.offset === null).length;
    const effect = [`${many(total(-1), 'record')} will be read again, and ${count(total(1))} skipped.`,
        deleted > 0 && ` ${many(deleted, 'unread record')} ${deleted === 1 ? 'was' : 'were'} deleted before this reset.`,
        fresh > 0 && ` That does not count ${many(fresh, 'partition')} without an offset, where the group will skip all records before the new one.`];
    const moment = wanted.to === 'time' && h('p', '', `To ${time(Number(wanted.at))}. ${zone()}. In UTC: ${new Date(wanted.at).toISOString()}.`);
    const topics = [...new Set(moves.map(m => m.topic))].map(name => ({
        name, partitions: moves.filter(m => m.topic === name).map(m => ({ partitionIndex: m.partition, committedOffset: m.to })),
    }));
    dialog(`Reset offsets of ${group.id}`, [moment, h('p', '', effect), table.set(moves).node], 'Reset',
        () => call('OffsetCommit', { groupId: group.id, topics }, group.node, CONFIRMED));
}

/** @param {Answers['group']} now @param {Offset} [only] */
function move({ group, offsets: committed }, only) {
    if (isShare(group)) throw new Error('The console does not reset share groups. Use kafka-share-groups.sh --reset-offsets.');
    if (group.state !== 'Empty') throw new Error('The group has active members. Stop them first, or they would overwrite the new offsets.');
    if (!committed.length) throw new Error('The group has no committed offsets.');
    const topic = select('Topic', ['All topics', ...new Set(committed.map(o => o.topic))]);
    const partition = h('input', { pattern: '[0-9]+', title: 'One number', placeholder: 'All partitions', disabled: !only });
    const how = select('Reset to', ['The start', 'The end', 'A time', 'An offset']), place = placeInput(how, 'text');
    topic.onchange = () => { partition.disabled = !topic.selectedIndex; };
    if (only) {
        [topic.value, partition.value, how.value] = [only.topic, `${only.partition}`, 'An offset'];
        how.dispatchEvent(new Event('input'));
        place.input.value = `${only.offset ?? ''}`;
    }
    const body = [field('Topic', topic), field('Partition', partition), field('Reset to', how), place.node];
    dialog(`Reset offsets of ${group.id}`, body, 'Preview', () => preview(group, {
        to: ['start', 'end', 'time', 'offset'][how.selectedIndex], at: how.value === 'An offset' ? place.input.value.trim() : place.read(),
        ...topic.selectedIndex > 0 && { topic: topic.value, ...partition.value && { partition: Number(partition.value) } },
    }));
}

/** @param {Answers['group']} now */
function remove({ group }) {
    destroy('Delete', group.id, 'The committed offsets of the group will be deleted.', async () => {
        await call('DeleteGroups', { groupsNames: [group.id] }, group.node, CONFIRMED);
        location.assign(address('groups'));
    });
}

/** @param {string} id @returns {Page} */
export function groupPage(id) {
    const figures = h('div', 'tiles'), plot = new Plot('Lag', { lag: 'records' }, short), state = h('div', 'stack'), ages = new Ages();
    let shared = false, learning = false;
    const load = () => api('group', { group: id, ...reach });
    /** @type {Table<Member>} */
    const members = new Table([
        words('Client', m => m.clientId), words('Host', m => m.clientHost.replace(/^\//, '')), words('Member', m => m.memberId),
        { title: 'Partitions', show: m => m.shares.map(s => `${s.topicName}: ${s.partitions.join(', ')}`).join(' · '), style: 'wide' },
    ], { empty: 'No active members.', size: 10 });
    /** @type {Table<Offset>} */
    const parts = new Table([
        words('Topic', o => o.topic, o => link('topic', o.topic)), figure('Partition', o => o.partition), figure('Offset', o => o.offset),
        figure('End', o => o.end), lagColumn(), { title: 'Time lag', show: o => showAge(ages.of(o)), style: 'number' },
        { title: '', show: o => o.end !== null && !shared && action('Edit', async () => move(await load(), o), 'plain') },
    ], { empty: 'No committed offsets.' });
    return {
        title: id,
        actions: [reachChoice(), action('Reset offsets', async () => move(await load())),
            action('Delete', async () => remove(await load()), 'bad')],
        body: [state, figures, plot.node, card('Members', members.node), card('Offsets', parts.node)],
        async refresh() {
            const { group, offsets, past } = await load();
            shared = isShare(group);
            fill(state, leftOut(group));
            plot.set(past, youngHistory());
            parts.set(offsets.sort((a, b) => a.topic.localeCompare(b.topic) || a.partition - b.partition));
            members.set(await membersOf(group));
            fill(figures, tiles({
                State: group.state, Protocol: group.type || 'classic', Members: count(members.rows.length),
                Lag: count(group.lag), Coordinator: `Broker ${group.node}`,
            }));
            if (learning) return;
            learning = true;
            ages.learn(parts.shown, Infinity, () => parts.node.isConnected).then(() => {
                learning = false;
                parts.set(parts.rows);
            });
        },
    };
}
