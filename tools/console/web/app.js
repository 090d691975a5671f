// The frame around the pages: which one the address names, who is signed in, and refreshing.
import { accessPage } from './access.js';
import { Refusal, learnSession, onSignInElsewhere, session, sessionChanged, signIn, signOut } from './api.js';
import { brokerPage, brokersPage } from './brokers.js';
import { clientsPage } from './clients.js';
import { address, button, card, fill, h, messageOf, notice, tab, visible } from './dom.js';
import { field, form } from './forms.js';
import { groupPage } from './group.js';
import { groupsPage } from './groups.js';
import { latencyPage } from './latency.js';
import { mirrorsPage } from './mirrors.js';
import { overviewPage } from './overview.js';
import { partitionsPage } from './partitions.js';
import { schemaPage, schemasPage } from './schemas.js';
import { storagePage } from './storage.js';
import { topicPage } from './topic.js';
import { topicsPage } from './topics.js';

const REFRESH_MS = 2000;
const MENU = ['Overview', 'Topics', 'Groups', 'Schemas', 'Brokers', 'Latency', 'Storage', 'Mirrors', 'Clients', 'Access'];
/** @type {Map<string, (name: string, query: URLSearchParams) => Page>} */
const PAGES = new Map(Object.entries({
    overview: overviewPage, topics: topicsPage, topic: topicPage, groups: groupsPage, group: groupPage, brokers: brokersPage,
    broker: brokerPage, latency: latencyPage, storage: storagePage, mirrors: mirrorsPage, clients: clientsPage, access: accessPage,
    schemas: schemasPage, schema: schemaPage, partitions: partitionsPage, enter: signInPage,
}));

const nav = h('nav'), main = h('main'), told = h('div', { className: 'stack', ariaLive: 'polite' });
/** Ends when another page is shown. */
let visit = new AbortController();

const refusesToken = () => session.secured && Boolean(session.insecure);

/** @returns {Page} */
function signInPage() {
    const user = h('input', { required: true, autocomplete: 'username' });
    const password = h('input', { required: true, type: 'password', autocomplete: 'current-password' });
    const token = h('input', { required: true, type: 'password', autocomplete: 'off' });
    const body = h('div', 'stack narrow',
        session.password && card('With a SASL user', session.insecure ? h('p', '', session.insecure)
            : form([field('User', user), field('Password', password)], 'Sign in',
                () => enter({ user: user.value, password: password.value }))),
        session.token && card('As the operator', refusesToken() ? h('p', '', session.insecure) : [
            h('p', '', 'Run this on the host of the console, and open the link that it prints:'),
            h('pre', '', `sluice console link ${session.inside ? '' : 'TOKEN-FILE '}--url ${location.origin}${location.pathname}`),
            form(field('Or paste the token', token), 'Use the token', () => enter({ token: token.value.trim() })),
        ]));
    return { title: 'Sign in', body };
}

/** @param {object} proof */
async function enter(proof) {
    if (refusesToken()) throw new Error(session.insecure);
    await signIn(proof);
    if (location.hash.startsWith(address('enter'))) history.replaceState(null, '', address('overview'));
    await start();
}

/** @param {string} name */
function showMenu(name) {
    const labels = session.right === 'none' ? [] : MENU;
    const who = session.user ? `Signed in: ${session.user}` : { none: '', read: 'Read only', write: 'Anonymous write access' }[session.right];
    fill(nav, h('div', 'brand', h('img', { src: new URL('icon.svg', import.meta.url).href, alt: '', width: 28, height: 28 }), 'Sluice'),
        labels.map(label => tab(label, address(label.toLowerCase()), label.toLowerCase().startsWith(name))),
        h('div', 'who', h('p', '', who), session.user ? button('Sign out', () => signOut().then(start, start))
            : session.right !== 'none' && button('Sign in', () => location.assign(address('enter')))));
}

/** One refresh at a time, and none while nobody looks.
 * @param {Page} page @param {HTMLElement} problem @param {AbortSignal} signal */
async function keepFresh(page, problem, signal) {
    let asked = true, wake = () => {};
    for (const event of ['refresh', 'visibilitychange']) {
        addEventListener(event, () => {
            asked = true;
            wake();
        }, { signal });
    }
    while (!signal.aborted) {
        const wanted = asked || !document.hidden;
        asked = false;
        try {
            if (wanted) await page.refresh?.();
            if (page.refresh) fill(problem);
        } catch (error) {
            if (!(error instanceof Refusal)) console.error(error);
            else if (error.status === 401 && !signal.aborted) setTimeout(start);
            fill(problem, notice('bad', 'No current data.', messageOf(error)));
        }
        if (!signal.aborted) main.ariaBusy = 'false';
        if (!asked) await new Promise(resolve => setTimeout(wake = () => resolve(null), REFRESH_MS));
        if (!document.hidden && !signal.aborted && await sessionChanged() && !signal.aborted) await start();
    }
}

function show() {
    const [path, rest] = location.hash.slice(2).split('?'), query = new URLSearchParams(rest), code = query.get('code');
    const name = session.right === 'none' ? 'enter' : PAGES.has(path) ? path : 'overview';
    const page = (PAGES.get(name) ?? overviewPage)(query.get('name') ?? '', query), problem = h('div', 'stack');
    visit.abort();
    visit = new AbortController();
    document.querySelectorAll('dialog').forEach(box => box.close());
    document.title = `${visible(page.title)} · Sluice`;
    showMenu(name);
    fill(told);
    main.ariaBusy = String(Boolean(page.refresh));
    main.replaceChildren(h('header', 'row', h('h1', '', page.title), page.actions), told, problem, h('div', 'stack', page.body));
    keepFresh(page, problem, visit.signal);
    if (code) {
        history.replaceState(null, '', address('enter'));
        enter({ token: code }).catch(error => fill(problem, notice('bad', 'Not signed in.', messageOf(error))));
    }
}

async function start() {
    await learnSession().then(show, error => {
        fill(main, notice('bad', 'No connection.', messageOf(error)));
        setTimeout(start, REFRESH_MS);
    });
}

document.body.append(nav, main);
addEventListener('hashchange', start);
addEventListener('told', event => fill(told, /** @type {CustomEvent<Child>} */ (event).detail));
onSignInElsewhere(start);
start();
