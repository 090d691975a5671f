// What clients may do: ACLs, SCRAM users and quotas.
import { CONFIRMED, api, call, session, unlessRefused } from './api.js';
import { badge, card, h, select } from './dom.js';
import { action, destroy, dialog, field, vettedDialog } from './forms.js';
import { editQuota, entityText, removeQuota } from './quotas.js';
import { Table, words } from './table.js';

/** @typedef {{principal: string, host: string, operation: number, permissionType: number, resourceType: number,
 *     resourceName: string, patternType: number}} Acl */
/** @typedef {{user: string, credentialInfos: {mechanism: number, iterations: number}[]}} User */

/** By their numbers in the protocol. */
const RESOURCES = ['', '', 'Topic', 'Group', 'Cluster', 'Transactional id', 'Delegation token', 'User'];
const OPERATIONS = ['', '', 'All', 'Read', 'Write', 'Create', 'Delete', 'Alter', 'Describe', 'ClusterAction', 'DescribeConfigs',
    'AlterConfigs', 'IdempotentWrite', 'CreateTokens', 'DescribeTokens', 'TwoPhaseCommit'];
const MECHANISMS = ['', 'SCRAM-SHA-256', 'SCRAM-SHA-512'];
const ANY = 1, DENY = 2, ALLOW = 3, PREFIXED = 4;
const EVERY_ACL = {
    resourceTypeFilter: ANY, resourceNameFilter: null, patternTypeFilter: ANY, principalFilter: null, hostFilter: null, operation: ANY,
    permissionType: ANY,
};

/** Anonymous write access does not cover these changes.
 * @param {string} label @param {() => unknown} open */
const change = (label, open, className = '') =>
    Object.assign(action(label, open, className), !session.user && { disabled: true, title: 'Sign in to change ACLs and users' });

function addAcl() {
    const principal = h('input', { required: true, placeholder: 'User:alice' }), host = h('input', { required: true, value: '*' });
    const permission = select('Permission', ['Allow', 'Deny']), operation = select('Operation', OPERATIONS.filter(Boolean));
    const resource = select('Resource', RESOURCES.filter(Boolean)), name = h('input', { required: true });
    operation.value = 'Read';
    resource.onchange = () => { name.disabled = resource.value === 'Cluster'; };
    vettedDialog('New ACL', [
        field('Principal', principal), field('Permission', permission), field('Operation', operation), field('Resource', resource),
        field('Name: orders, a prefix such as eu.*, or * for all', name), field('From host: an IP address, a range, or * for all', host),
        h('p', 'dim', 'Once a resource has an ACL, allow.everyone.if.no.acl.found no longer applies to it.'),
    ], 'Add', accepted => api('acl', {
        principal: principal.value.trim(), host: host.value.trim(), name: name.value.trim(), resource: RESOURCES.indexOf(resource.value),
        operation: OPERATIONS.indexOf(operation.value), permission: permission.value === 'Allow' ? ALLOW : DENY, accepted,
    }));
}

/** The filter names every field, so it matches this ACL alone.
 * @param {Acl} a */
function removeAcl(a) {
    const what = `${a.permissionType === ALLOW ? 'Allow' : 'Deny'} ${a.principal} ${OPERATIONS[a.operation]} on `
        + `${RESOURCES[a.resourceType]} ${a.resourceName}${a.patternType === PREFIXED ? ' (prefix)' : ''} from ${a.host}`;
    dialog('Remove this ACL', h('p', '', what), 'Remove', () => call('DeleteAcls', { filters: [{
        resourceTypeFilter: a.resourceType, resourceNameFilter: a.resourceName, patternTypeFilter: a.patternType,
        principalFilter: a.principal, hostFilter: a.host, operation: a.operation, permissionType: a.permissionType,
    }] }, undefined, CONFIRMED));
}

/** A known user gets the password for all its mechanisms, so that the old one ends.
 * @param {User} [known] */
function setUser(known) {
    const name = h('input', { required: true, autocomplete: 'off' }), choice = select('Mechanism', ['Both', ...MECHANISMS.slice(1)]);
    const [password, again] = [0, 1].map(() => h('input', { required: true, type: 'password', autocomplete: 'new-password' }));
    const body = [!known && [field('Name', name), field('Mechanism', choice)], field('Password', password), field('Repeat it', again)];
    vettedDialog(known ? `Password of ${known.user}` : 'New SCRAM user', body, 'Save', async accepted => {
        const [one, other] = known?.credentialInfos.map(c => c.mechanism) ?? [choice.selectedIndex || undefined];
        if (session.insecure) throw new Error(session.insecure);
        if (password.value !== again.value) throw new Error('The passwords differ.');
        await api('user', {
            user: known?.user ?? name.value.trim(), mechanism: other ? undefined : one, password: password.value, new: !known, accepted,
        });
    });
}

/** @param {User} known */
function removeUser({ user }) {
    destroy('Delete', user, 'This user can no longer authenticate with SCRAM. Its ACLs stay. Sluice closes its connections, except on the listeners between nodes. Kafka leaves them open.',
        () => api('user', { user, delete: true, ...CONFIRMED }));
}

/** @returns {Page} */
export function accessPage() {
    /** @type {Table<Acl>} */
    const acls = new Table([
        words('Principal', a => a.principal),
        { title: 'Permission', show: a => a.permissionType === ALLOW ? badge('good', 'allow') : badge('bad', 'deny') },
        words('Operation', a => OPERATIONS[a.operation]), words('Resource', a => RESOURCES[a.resourceType]),
        words('Name', a => a.resourceName, a => [h('span', '', a.resourceName), a.patternType === PREFIXED && badge('dim', 'prefix')]),
        words('From', a => a.host), { title: '', show: a => change('Remove', () => removeAcl(a), 'plain') },
    ], { find: a => `${a.principal} ${a.resourceName}` });
    /** @type {Table<User>} */
    const users = new Table([
        words('User', u => u.user), words('Mechanisms', u => u.credentialInfos.map(c => MECHANISMS[c.mechanism]).sort().join(', ')),
        { title: '', show: u => change('Set password', () => setUser(u), 'plain') },
        { title: '', show: u => change('Delete', () => removeUser(u), 'plain') },
    ], { find: u => u.user });
    /** @type {Table<Quota>} */
    const quotas = new Table([
        words('For', entityText),
        { title: 'Limits', show: q => q.values.map(v => `${v.key}=${v.value}`).join(', '), style: 'wide' },
        { title: '', show: q => action('Edit', () => editQuota(q), 'plain') },
        { title: '', show: q => action('Remove', () => removeQuota(q), 'plain') },
    ]);
    return {
        title: 'Access',
        actions: [change('New ACL', addAcl, 'primary'), change('New user', () => setUser()),
            action('New quota', () => editQuota())],
        body: [card('Access control lists', acls.node), card('SCRAM users', users.node), card('Quotas', quotas.node)],
        async refresh() {
            const { answer, why } = await api('call', { api: 'DescribeAcls', request: EVERY_ACL });
            acls.options.empty = why ?? 'None.';
            acls.set(answer.resources.flatMap((/** @type {{acls: object[]}} */ on) => on.acls.map(acl => ({ ...on, ...acl }))));
            const scram = await api('call', { api: 'DescribeUserScramCredentials', request: { users: null } }).catch(unlessRefused);
            users.options.empty = scram ? scram.why ?? 'None.' : 'Not reported by the cluster.';
            users.set(scram?.answer.results ?? []);
            const limits = await api('call', { api: 'DescribeClientQuotas', request: {} }).catch(unlessRefused);
            quotas.options.empty = limits ? limits.why ?? 'None.' : 'Not reported by the cluster.';
            quotas.set(limits?.answer.entries ?? []);
        },
    };
}
