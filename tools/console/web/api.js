// Requests to the console's API, and who makes them.

const STORED = 'sluice-session';

/** @type {Session} */
export const session = {
    right: 'none', user: '', inside: false, registry: false, token: false, password: false, secured: false, insecure: '',
};

export class Refusal extends Error {
    /** @param {string} message @param {number} status @param {string} [accept] of a warning: what a request says to accept it */
    constructor(message, status, accept) {
        super(message);
        this.status = status;
        this.accept = accept;
    }
}

/** The session is shared by all tabs.
 * @param {() => unknown} changed */
export function onSignInElsewhere(changed) {
    addEventListener('storage', event => (event.key ?? STORED) === STORED && changed());
}

/** Whether a request changes the cluster or the registry.
 * @param {string} name @param {{api?: string}} body */
const changes = (name, body) => ['produce', 'acl', 'user', 'schema-save'].includes(name) || /Create|Delete|Alter|Commit/.test(body.api ?? '');

/** @template {keyof Answers} Name @param {Name} name @param {object} body @returns {Promise<Answers[Name]>} */
export async function api(name, body = {}) {
    const id = localStorage.getItem(STORED);
    const headers = { 'Content-Type': 'application/json', ...(id && { 'Sluice-Session': id }) };
    const response = await fetch(`api/${name}`, { method: 'POST', headers, body: JSON.stringify(body) }).catch(() => null);
    const answer = await response?.json().catch(() => null), status = response && !response.ok ? response.status : 0;
    if (answer && !status) return answer;
    if (answer?.error) throw new Refusal(answer.error, status, answer.accept);
    // The console's own response was lost, also if a proxy has sent one in its place.
    const unsure = changes(name, body) && (!status || status >= 500) ? ' The change may or may not have been made.' : '';
    throw new Refusal(`${status ? `HTTP status ${status}.` : 'The console does not respond.'}${unsure}`, status);
}

/** A request of Kafka's protocol; an error anywhere in its answer is thrown.
 * @param {string} name @param {object} request @param {number} [node] @param {object} [more] for the console's own checks */
export async function call(name, request, node, more) {
    const { refused, why, answer } = await api('call', { api: name, request, node, ...more });
    if (refused) throw new Refusal(`${why} (${refused})`, 200);
    return answer;
}

/** Goes with a request that destroys something, once the person has confirmed that. */
export const CONFIRMED = { confirmed: true };

export const LATEST = -1, EARLIEST = -2;

/** By partition.
 * @param {string} topic @param {number} time */
export async function offsets(topic, time, committed = 0) {
    return (await api('offsets', { topic, time, committed })).offsets;
}

/** For what a page can do without.
 * @param {unknown} error */
export function unlessRefused(error) {
    if (error instanceof Refusal) return null;
    throw error;
}

export async function learnSession() {
    Object.assign(session, await api('session'));
}

/** Whether the session has ended, or is another's by now. */
export async function sessionChanged() {
    const now = await api('session').catch(unlessRefused);
    return Boolean(now && (now.user !== session.user || now.right !== session.right));
}

/** @param {object} proof */
export async function signIn(proof) {
    localStorage.setItem(STORED, (await api('login', proof)).session);
}

export async function signOut() {
    await api('logout').finally(() => localStorage.removeItem(STORED));
}
