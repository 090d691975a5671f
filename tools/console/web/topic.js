// One topic, and what can be done to it.
import { CONFIRMED, EARLIEST, LATEST, api, call, offsets, unlessRefused } from './api.js';
import { address, badge, card, fill, h, link, messageOf, tab, tiles } from './dom.js';
import { bytes, capital, count, least, many, millis, short, total } from './format.js';
import { action, destroy, dialog, field } from './forms.js';
import { groupTable, groupsMissing, showGroups } from './groups.js';
import { replicaBadges } from './partitions.js';
import { produce } from './produce.js';
import { Browser } from './records.js';
import { BROKER, MIRROR, REGISTRY, TOPIC, settings } from './settings.js';
import { Table, figure } from './table.js';
import { timeoutMs } from './topics.js';
import { traffic } from './traffic.js';

/** @typedef {{partitionIndex: number, leaderId: number, leaderEpoch: number, replicaNodes: number[], isrNodes: number[]}} Placed */
/** @typedef {{node: Node, refresh: (t: Answers['topic']) => Promise<unknown>}} Tab */

/** @param {string} name @returns {Promise<Placed[]>} */
async function placement(name) {
    return (await api('call', { api: 'Metadata', request: { topics: [{ name }] } })).answer.topics[0].partitions;
}

/** @param {string} name @returns {Tab} */
function partitionsTab(name) {
    /** @type {Table<Placed & Answers['topic']['parts'][0]>} */
    const table = new Table([
        figure('Partition', p => p.partitionIndex),
        { title: 'Leader', order: p => p.leaderId, show: p => p.leaderId < 0 ? badge('bad', 'none') : link('broker', `${p.leaderId}`) },
        {
            title: 'Replicas',
            order: p => p.isrNodes.length - p.replicaNodes.length,
            show: p => replicaBadges(p.replicaNodes, p.isrNodes),
        },
        figure('Leader epoch', p => p.leaderEpoch),
        figure('Log start offset', p => p.begin),
        figure('End offset', p => p.end),
        figure('Size', p => p.size, bytes),
        figure('Remote size', p => p.remote, bytes),
    ]);
    return {
        node: card('', table.node),
        refresh: async ({ parts }) => table.set((await placement(name)).map(p => ({ ...p, ...parts[p.partitionIndex] }))
            .sort((a, b) => a.partitionIndex - b.partitionIndex)),
    };
}

/** @returns {Tab} */
function groupsTab() {
    const table = groupTable(false), state = h('div', 'stack');
    return {
        node: h('div', 'stack', state, card('', table.node)),
        async refresh(now) {
            fill(state, groupsMissing(now.groupsMissing));
            showGroups(table, now.groups, now.topic.name);
        },
    };
}

/** @type {Map<string, (name: string, query: URLSearchParams) => Tab>} */
const TABS = new Map([
    ['Records', (name, query) => new Browser(name, query)], ['Partitions', partitionsTab], ['Groups', groupsTab],
    ['Clients', traffic], ['Settings', name => settings(TOPIC, name)],
]);

/** @param {Answers['topic']} now */
function grow({ topic: { name, partitions } }) {
    const wanted = h('input', { type: 'number', required: true, min: `${partitions + 1}`, value: `${partitions + 1}` });
    const warning = `It has ${count(partitions)}. Adding partitions changes which partition a key goes to, and cannot be undone.`;
    dialog(`Add partitions to ${name}`, [h('p', '', warning), field('Total partitions', wanted)], 'Add',
        () => call('CreatePartitions', { topics: [{ name, count: wanted.value, assignments: null }], timeoutMs }));
}

/** @param {Topic} t */
const loss = t => `${capital(many(t.records, 'record'))} (${bytes(t.size)}${least(t.remote) ? `, and ${bytes(t.remote)} in the remote store` : ''})`
    + ` will be deleted. It is read by ${many(t.groups, 'group')}.`;

/** The consent is for this topic, and not for a later one with its name.
 * @param {Topic} t */
const shown = t => ({ ...CONFIRMED, topicId: t.id });

/** What the topic holds after Empty, which spares the records that came after its preview.
 * @param {string} name */
async function emptiedOf(name) {
    const [begins, ends] = await Promise.all([EARLIEST, LATEST].map(time => offsets(name, time).catch(unlessRefused)));
    const left = ends && total(ends.map((end, i) => {
        const begin = begins?.[i] ?? null;
        return end === null || begin === null ? null : Math.max(0, end - begin);
    }));
    if (left === 0) return 'Its records were deleted.';
    return `The records that the dialog counted were deleted. ${left === null ? 'It is not known whether newer ones remain'
        : `${capital(many(left, 'newer record'))} remain${least(left) === 1 ? 's' : ''}`}.`;
}

/** Up to the ends that the preview has counted.
 * @param {Answers['topic']} now @param {() => void} done */
async function empty({ topic, parts }, done) {
    const policy = (await setting(TOPIC, topic.name, 'cleanup.policy'))?.value;
    if (policy && !policy.includes('delete')) {
        throw new Error(`A topic with cleanup.policy=${policy} cannot be emptied. Add delete to that setting first, or delete the topic.`);
    }
    destroy('Empty', topic.name, loss(topic), async () => {
        const placed = await placement(topic.name), emptied = [];
        const lost = placed.find(p => p.leaderId < 0 || parts[p.partitionIndex]?.end == null);
        if (lost) throw new Error(`Nothing was deleted: partition ${lost.partitionIndex} is unavailable.`);
        try {
            for (const leader of new Set(placed.map(p => p.leaderId))) {
                const partitions = placed.filter(p => p.leaderId === leader)
                    .map(({ partitionIndex }) => ({ partitionIndex, offset: parts[partitionIndex].end }));
                await call('DeleteRecords', { topics: [{ name: topic.name, partitions }], timeoutMs }, leader, shown(topic));
                emptied.push(...partitions);
            }
        } catch (error) {
            throw new Error(`${messageOf(error)}${emptied.length ? ` Before that, ${many(emptied.length, 'partition')} became empty.` : ''}`);
        } finally {
            done();
        }
        return emptiedOf(topic.name);
    });
}

/** Undefined if it cannot be read, which must not stop a deletion.
 * @param {number} resourceType @param {string} resourceName @param {string} key @param {number} [node]
 * @returns {Promise<{value: string, configSource: number} | undefined>} */
const setting = (resourceType, resourceName, key, node) =>
    call('DescribeConfigs', { resources: [{ resourceType, resourceName, configurationKeys: [key] }] }, node)
        .then(answer => answer.results[0].configs[0], () => undefined);

/** As `sluice topic delete` prints it. Undefined: the files are not kept, or the broker is not known to be Sluice.
 * @param {string} name */
async function rescue(name) {
    const leader = (await placement(name).catch(() => [])).find(p => p.leaderId >= 0)?.leaderId;
    const own = await setting(TOPIC, name, 'file.delete.delay.ms');
    const least = leader === undefined ? undefined : await setting(BROKER, `${leader}`, 'sluice.topic.delete.delay.ms', leader);
    // Only Sluice knows these keys, and the second needs no more than Describe on the topic.
    if (!least?.value && !(await setting(TOPIC, name, 'sluice:health', leader))?.value) return undefined;
    const ms = Math.max(Number(own?.value ?? 0), Number(least?.value ?? 0)), ON_TOPIC = 1;
    if (own?.value === '0' && (own.configSource === ON_TOPIC || !ms)) return undefined;
    return [
        h('p', '', `Its files stay for ${ms ? millis(ms) : 'file.delete.delay.ms'}, unless disk space is short. `
            + 'To rescue them, rename them in every log directory of every Sluice broker within that time, and then restore the topic:'),
        h('pre', '', `mkdir -p rescue\nfind ./${name}-[0-9]*-delete -prune ! -name '${name}-*-*.*' -exec mv -t rescue {} +\n`
            + `sluice topic restore ${name} DIRECTORY...`),
        h('p', '', 'Repeat the move a few seconds later: the offsets of groups are saved a moment after the partitions. '
            + 'Remove rescue/ afterwards: Kafka does not start beside it.'),
    ];
}

/** @param {Answers['topic']} now */
async function remove({ topic }) {
    destroy('Delete', topic.name, loss(topic), async () => {
        await call('DeleteTopics', { topicNames: [topic.name], timeoutMs }, undefined, shown(topic));
        location.assign(address('topics'));
    }, await rescue(topic.name));
}

/** The settings that make a broker refuse changes, if the topic has them.
 * @param {string} resourceName @returns {Promise<string[]>} */
async function reservations(resourceName) {
    const resources = [{ resourceType: TOPIC, resourceName, configurationKeys: [REGISTRY, MIRROR] }];
    /** @type {{name: string, value: string | null}[]} */
    const configs = await call('DescribeConfigs', { resources }).then(answer => answer.results[0].configs, () => []);
    return configs.filter(c => c.value).map(c => c.name);
}

/** @param {string} name @param {URLSearchParams} query @returns {Page} */
export function topicPage(name, query) {
    const [chosen, make] = [...TABS].find(([label]) => label === query.get('tab')) ?? [...TABS][0];
    const content = make(name, query), figures = h('div', 'tiles');
    const load = () => api('topic', { topic: name }), reread = () => content instanceof Browser && content.restart();
    const actions = h('div', 'row'), changes = [
        action('Write a record', () => produce(name, reread), 'primary'), action('Add partitions', async () => grow(await load())),
        action('Empty', async () => empty(await load(), reread), 'bad'), action('Delete', async () => remove(await load()), 'bad'),
    ];
    return {
        title: name,
        actions,
        body: [figures, h('div', 'tabs', [...TABS.keys()].map(t => tab(t, address('topic', { name, tab: t }), t === chosen))),
            content.node],
        async refresh() {
            const now = await load(), t = now.topic;
            const reserved = await reservations(name), [write, ...others] = changes;
            // Any of these would destroy the state of groups or transactions.
            if (t.internal) fill(actions, badge('dim', 'internal'));
            else if (reserved.includes(REGISTRY)) fill(actions, badge('dim', 'schema registry'));
            else fill(actions, reserved.includes(MIRROR) ? badge('dim', 'written by a mirror') : write, others);
            fill(figures, tiles({
                Records: count(t.records), Size: bytes(t.size), ...t.remote === null ? {} : { 'Remote size': bytes(t.remote) },
                'Records per second': short(t.rate), Partitions: count(t.partitions),
                Replicas: t.replicas, 'In sync': `${count(t.partitions - t.under - t.offline)} of ${count(t.partitions)}`,
                ...(t.moving > 0 && { 'Being reassigned': count(t.moving) }),
            }));
            await content.refresh(now);
        },
    };
}
