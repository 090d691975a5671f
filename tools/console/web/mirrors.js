// This page shows each mirror's lag and problems, as its copier last reported them.
import { api } from './api.js';
import { address, badge, card, fill, h, link, notice, tiles } from './dom.js';
import { ago, bound, count, many, millis, total } from './format.js';
import { Table, figure, words } from './table.js';

/** @type {Record<string, Tone>} */
const TONES = { copying: 'good', waiting: 'warn', unknown: 'warn', stopped: 'bad', promoted: 'dim' };
/** A lost source gives all topics the same problem, so only some are spelled out. The table names every one. */
const EXPLAINED = 5;

/** @param {Sum} ms */
const seconds = ms => ms === 0 ? '0 s' : millis(ms);

/** @param {MirrorTopic} t */
const isOpen = t => t.state !== 'promoted';

/** A copier may be stopped for good once all its topics are promoted.
 * @param {Mirror} m */
const ended = m => !m.running && m.topics.every(t => t.state === 'promoted');

/** The notices of a mirror, the worst first.
 * @param {Mirror} m */
function problems(m) {
    if (ended(m)) return [];
    if (!m.running) return [notice('bad', 'The copier is not running.', 'Start it with "sluice mirror run".')];
    const troubled = m.topics.filter(t => t.problem).sort((a, b) => Number(b.state === 'stopped') - Number(a.state === 'stopped'));
    return [
        ...m.silence ? [notice('warn', `The copier has not reported for ${millis(m.silence)}.`,
            'It has stopped, cannot reach this cluster, or its clock is behind.')] : [],
        ...m.sourceUp ? [] : [notice('bad', 'The source does not respond.', m.error)],
        ...m.sourceUp && m.error ? [notice('warn', 'A request fails.', m.error)] : [],
        ...troubled.slice(0, EXPLAINED).map(t => notice(t.state === 'stopped' ? 'bad' : 'warn', `${t.name}:`, t.message)),
        ...troubled.length > EXPLAINED ? [notice('warn', `${many(troubled.length - EXPLAINED, 'more topic')} with a problem.`, '')] : [],
    ];
}

/** For the overview: one notice for each mirror that has a problem.
 * @param {Mirror[]} mirrors */
export const mirrorWarnings = mirrors => mirrors.filter(m => problems(m).length)
    .map(m => notice('warn', `Mirror ${m.name} needs attention.`, h('a', { href: address('mirrors') }, 'Show its problems')));

function mirrorSection() {
    const title = h('h2'), notices = h('div', 'stack'), figures = h('div', 'tiles');
    /** @type {Table<MirrorTopic>} */
    const table = new Table([
        words('Topic', t => t.name, t => link('topic', t.name), 'wide'),
        words('State', t => t.state, t => badge(TONES[t.state], t.state)),
        figure('Lag', t => isOpen(t) ? t.lag : null),
        figure('Lag in time', t => isOpen(t) ? t.lagMs : null, seconds),
        words('Problem', t => t.problem ?? '', t => t.problem && badge(t.state === 'stopped' ? 'bad' : 'warn', t.problem)),
    ], { empty: 'No topic matches yet.', find: t => `${t.name} ${t.state} ${t.problem ?? ''}` });
    return {
        node: h('section', 'stack mirror', title, notices, figures, card('', table.node)),
        /** @param {Mirror} m */
        set(m) {
            const open = m.topics.filter(isOpen), promoted = m.topics.filter(t => t.state === 'promoted');
            const longest = open.reduce((most, t) => Math.max(most, t.lagMs ?? 0), 0);
            fill(title, `${m.name}, from ${m.source}`);
            fill(notices, problems(m));
            fill(figures, tiles({
                'Lag in records': count(open.length ? total(open.map(t => t.lag)) : null),
                'Lag in time': seconds(open.length ? bound(longest, open.every(t => t.lagMs !== null)) : null),
                'Topics promoted': `${count(promoted.length)} of ${count(m.topics.length)}`,
                'Group offsets saved': ago(m.groupsSaved && Date.now() - m.groupsSaved),
            }));
            table.set(m.topics);
        },
    };
}

async function firstSteps() {
    const { health } = await api('cluster');
    if (health.nodes.some(n => n.version === 'Kafka')) {
        return card('No mirrors', h('p', '', 'A mirror is shown on its target, whose brokers must all be Sluice.'));
    }
    return card('No mirrors', h('p', '', 'A mirror copies topics from another Kafka cluster with the same offsets. Start one from a terminal:'),
        h('pre', '', 'sluice mirror run old.properties'), h('p', 'dim', 'Its status is shown to users who may read the topic _sluice_mirror.'));
}

/** @returns {Page} */
export function mirrorsPage() {
    const state = h('div', 'stack'), list = h('div', 'stack');
    /** Each table keeps its filter and its order.
     * @type {Map<string, ReturnType<typeof mirrorSection>>} */
    const sections = new Map();
    return {
        title: 'Mirrors',
        body: [state, list],
        async refresh() {
            const { mirrors, error } = await api('mirrors');
            fill(state, error ? notice('bad', 'The status cannot be read.', error) : !mirrors.length && await firstSteps());
            const nodes = mirrors.map(m => {
                const section = sections.get(m.name) ?? mirrorSection();
                sections.set(m.name, section);
                section.set(m);
                return section.node;
            });
            if (nodes.length !== list.children.length || nodes.some((node, i) => node !== list.children[i])) list.replaceChildren(...nodes);
        },
    };
}
