// The dialogs that set and remove client quotas.
import { call } from './api.js';
import { h, select } from './dom.js';
import { dialog, field, vettedDialog } from './forms.js';

/** The entity types of each choice.
 * @type {Record<string, string[]>} */
const KINDS = { 'Client id': ['client-id'], User: ['user'], 'User and client id': ['user', 'client-id'], 'IP address': ['ip'] };
const NAMES = { user: 'User name', 'client-id': 'Client id', ip: 'IP address' };
const UNITS = {
    producer_byte_rate: 'bytes per second', consumer_byte_rate: 'bytes per second', request_percentage: 'percent of a thread',
    controller_mutation_rate: 'partitions per second', connection_creation_rate: 'connections per second',
};

/** @param {Quota} q */
export const entityText = q => q.entity.map(e => `${e.entityType} ${e.entityName ?? '(default)'}`).join(', ');

/** @param {Quota['entity']} entity @param {{key: string, remove: boolean}[]} ops */
const alter = (entity, ops, more = {}) => call('AlterClientQuotas', { entries: [{ entity, ops }] }, undefined, more);

/** @param {Quota} [known] */
export function editQuota(known) {
    const kind = select('Applies to', Object.keys(KINDS)), types = () => known?.entity.map(e => e.entityType) ?? KINDS[kind.value];
    const names = Object.entries(NAMES).map(([type, label]) => {
        const input = h('input', { placeholder: 'Empty: the default for all', autocomplete: 'off' });
        return { type, input, node: field(label, input) };
    });
    const limits = Object.entries(UNITS).map(([key, unit]) => {
        const before = String(known?.values.find(v => v.key === key)?.value ?? '');
        // A field for numbers would drop the letters of 50MiB as they are typed.
        const input = h('input', { value: before, autocomplete: 'off', placeholder: key.endsWith('_byte_rate') ? 'Such as 10MiB' : '' });
        return { key, before, input, node: field(`${key}: ${unit}`, input) };
    });
    const showFields = kind.onchange = () => {
        for (const name of names) name.node.hidden = !types().includes(name.type);
        for (const limit of limits) limit.node.hidden = types().includes('ip') !== (limit.key === 'connection_creation_rate');
    };
    showFields();
    vettedDialog(known ? `Quota of ${entityText(known)}` : 'New quota', [
        !known && [field('Applies to', kind), names.map(name => name.node)], limits.map(limit => limit.node),
        h('p', 'dim', 'Each broker applies the limits separately. Those of a user, even the default, override those of a client id.'),
    ], 'Save', async accepted => {
        const changed = limits.filter(limit => !limit.node.hidden && limit.input.value !== limit.before);
        const typed = Object.fromEntries(changed.map(({ key, input }) => [key, input.value.trim()]));
        const ops = changed.map(({ key }) => ({ key, remove: !typed[key] }));
        const entity = names.filter(name => !name.node.hidden).map(name => ({ entityType: name.type, entityName: name.input.value || null }));
        if (ops.length) await alter(known?.entity ?? entity, ops, { new: !known, accepted, typed });
        else if (!known) throw new Error('Enter at least one limit.');
    });
}

/** @param {Quota} q */
export function removeQuota(q) {
    dialog('Remove this quota', h('p', '', entityText(q)), 'Remove', () => alter(q.entity, q.values.map(({ key }) => ({ key, remove: true }))));
}
