// The schema registry: its subjects, their versions, and a dialog for a new one.
import { api, session } from './api.js';
import { difference, readable } from './diff.js';
import { address, button, card, fill, h, link, messageOf, notice, refreshNow, select, tiles } from './dom.js';
import { count, many } from './format.js';
import { action, dialog, field, openOnce, pairs } from './forms.js';
import { copyButton } from './share.js';
import { Table, words } from './table.js';

const TYPES = ['AVRO', 'PROTOBUF', 'JSON'];
const NOTHING = 'No comparison';

/** @param {Reference} r */
const referenceLine = r => `${r.name}=${r.subject}:${r.version}`;

/** @param {string} text @returns {Reference[]} */
function readReferences(text) {
    return pairs(text).map(({ key, value }) => {
        const [, subject, version] = /^(.+):(\d{1,9})$/.exec(value) ?? [];
        if (!subject) throw new Error(`${key}=${value}: must be NAME=SUBJECT:VERSION`);
        return { name: key, subject, version: Number(version) };
    });
}

/** Anybody may check. Saving checks first, so that the reasons are listed.
 * @param {string} name of the subject; '': a new one @param {Schema} [from] */
function edit(name, from) {
    const subject = h('input', { required: true, value: name, readOnly: Boolean(name), placeholder: 'TOPIC-value' });
    const type = select('Type', TYPES), verdict = h('div', 'stack');
    const text = h('textarea', { required: true, rows: 12, spellcheck: false, value: from ? readable(from) : '' });
    const references = h('textarea', { rows: 2, placeholder: 'NAME=SUBJECT:VERSION', value: from?.references.map(referenceLine).join('\n') ?? '' });
    type.value = from?.type ?? TYPES[0];
    const request = () => ({
        subject: name || subject.value.trim(), type: type.value, schema: text.value, references: readReferences(references.value),
    });
    async function check() {
        fill(verdict);
        const { compatible, messages } = await api('schema-check', request());
        fill(verdict, compatible ? notice('good', 'Compatible.', '') : notice('bad', 'Not compatible.', messages.map(m => h('p', '', m))));
        verdict.scrollIntoView({ block: 'nearest' });
        return compatible;
    }
    const body = h('div', { oninput: () => fill(verdict) }, field('Subject', subject), field('Type', type), field('Schema', text),
        field('References', references),
        h('p', '', button('Check', () => check().catch(error => fill(verdict, notice('bad', 'Not accepted.', messageOf(error)))))), verdict);
    const title = name ? `New version of ${name}` : 'New subject';
    if (session.right !== 'write') return dialog(title, [body, h('p', 'dim', 'Sign in to save it.')]);
    return dialog(title, body, 'Save', async () => {
        if (name && !await check()) throw new Error('The schema was not saved.');
        const { sameAs } = await api('schema-save', { ...request(), new: !name });
        if (sameAs) throw new Error(`No version was added: version ${sameAs} has this schema already.`);
        location.assign(address('schema', { name: request().subject }));
    });
}

function noRegistry() {
    return card('No schema registry', session.inside ? [h('p', '', 'Start the broker with its own registry, or with the URL of another:'),
        h('pre', '', 'sluice.registry.listener=:8081\nsluice.console.schema.registry.url=http://registry:8081')]
        : [h('p', '', 'Start the console with the URL of one:'), h('pre', '', 'sluice console serve --registry http://localhost:8081')]);
}

/** @returns {Page} */
export function schemasPage() {
    if (!session.registry) return { title: 'Schemas', body: noRegistry() };
    const topicOf = (/** @type {string} */ subject) => /^([\w.-]+)-(?:key|value)$/.exec(subject)?.[1] ?? '';
    /** @type {Table<string>} */
    const table = new Table([
        words('Subject', s => s, s => link('schema', s), 'wide'), words('Topic', topicOf, s => topicOf(s) && link('topic', topicOf(s))),
    ], { empty: 'No subjects.', find: s => s });
    return {
        title: 'Schemas',
        actions: action('New subject', () => edit(''), 'primary'),
        body: card('', table.node),
        async refresh() {
            table.set((await api('subjects')).subjects);
        },
    };
}

/** @param {Schema} before @param {Schema} after */
function comparison(before, after) {
    const lines = (/** @type {Schema} */ s) => [...s.references.map(r => `reference ${referenceLine(r)}`), ...readable(s).split('\n')];
    const changes = difference(lines(before), lines(after));
    const [added, removed] = ['+', '-'].map(sign => changes.filter(c => c.sign === sign).length);
    return [h('p', 'dim', `From version ${before.version} to ${after.version}: ${many(added, 'line')} added, ${count(removed)} removed.`),
        h('pre', 'schema', changes.map(c => h(c.sign === '+' ? 'ins' : c.sign === '-' ? 'del' : 'span', '', `${c.sign} ${c.text}`)))];
}

/** @param {Schema} s */
function alone(s) {
    return [s.references.map(r => h('p', '', `${r.name}: `,
        h('a', { href: address('schema', { name: r.subject, version: `${r.version}` }) }, `${r.subject}, version ${r.version}`))),
    h('pre', 'schema', readable(s))];
}

/** Keeps the options, and with them an open list, unless they have changed.
 * @param {HTMLSelectElement} choice @param {string[]} labels @param {string} chosen */
function offer(choice, labels, chosen) {
    fill(choice, labels.map(value => h('option', { value }, value)));
    if (choice.value !== chosen) choice.value = chosen;
}

/** Without a version in the address it follows the latest.
 * @param {string} name @param {URLSearchParams} query @returns {Page} */
export function schemaPage(name, query) {
    const version = select('Version', []), other = select('Compare with', []), figures = h('div', 'tiles'), content = h('div');
    const label = (/** @type {number} */ n) => `Version ${n}`, number = (/** @type {string} */ text) => text.replace(/\D/g, '');
    const load = (/** @type {number} */ n) => api('schema', { subject: name, version: n });
    /** @type {Schema | undefined} */
    let shown;
    let drawn = '';
    version.onchange = other.onchange = () => {
        query = new URLSearchParams({ name, version: number(version.value), ...number(other.value) && { with: number(other.value) } });
        history.replaceState(null, '', `${address('schema')}?${query}`);
        refreshNow();
    };
    return {
        title: name,
        actions: button(session.right === 'write' ? 'New version' : 'Check a new version',
            () => openOnce('Version', () => edit(name, shown)), 'primary'),
        body: [figures, card('', h('div', 'row tools', version, other, copyButton('Copy', () => shown ? readable(shown) : '', '')), content)],
        async refresh() {
            const { versions, compatibility } = await api('subject', { subject: name });
            const [chosen = Math.max(...versions), base] = ['version', 'with'].map(key => versions.find(n => `${n}` === query.get(key)));
            if (!shown || drawn !== `${chosen} ${base}`) {
                shown = await load(chosen);
                content.replaceChildren(h('div', '', base ? comparison(await load(base), shown) : alone(shown)));
                drawn = `${chosen} ${base}`;
            }
            offer(version, versions.map(label).reverse(), label(chosen));
            offer(other, [NOTHING, ...versions.map(label).reverse()], base ? label(base) : NOTHING);
            fill(figures, tiles({ Type: shown.type, 'Schema id': shown.id, Versions: count(versions.length), Compatibility: compatibility ?? '–' }));
        },
    };
}
