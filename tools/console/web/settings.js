// Settings of a topic or a broker: those that somebody has set come first.
import { call } from './api.js';
import { badge, card, h } from './dom.js';
import { bytes, millis } from './format.js';
import { action, field, vettedDialog } from './forms.js';
import { Table, words } from './table.js';

/** @typedef {{name: string, value: string | null, readOnly: boolean, configSource: number, isSensitive: boolean}} Setting */

export const TOPIC = 2, BROKER = 4;
const SOURCES = ['unknown', 'this topic', 'this broker', 'all brokers', "the broker's file", 'default'], ALL_BROKERS = 3, DEFAULT = 5;
const SET = 0, UNSET = 1;
const UNITS = [['.ms', ': milliseconds, or a time such as 30d'], ['.bytes', ': bytes, or a size such as 10GiB']];

/** Only the commands of the schema registry and of mirrors change these. */
export const REGISTRY = 'sluice.registry', MIRROR = 'sluice.mirror';

/** @param {Setting} s */
function shown({ name, value, isSensitive }) {
    const n = Number(value), unit = name.endsWith('.ms') ? millis : name.endsWith('.bytes') ? bytes : null;
    if (isSensitive) return badge('dim', 'hidden');
    return [h('code', '', value), unit && n >= 1000 && n < 1e15 && h('span', 'dim', ` · ${unit(n)}`)];
}

/** @param {number} resourceType @param {string} resourceName */
export function settings(resourceType, resourceName) {
    const resource = { resourceType, resourceName }, node = resourceType === BROKER ? Number(resourceName) : undefined;

    /** @param {Setting} setting */
    async function edit({ name, value, isSensitive, configSource }) {
        // With eligible leader replicas it is always set for all brokers, and can be neither removed nor set for one.
        const everywhere = resourceType === BROKER && name === 'min.insync.replicas' && configSource === ALL_BROKERS;
        const resources = [{ ...resource, configurationKeys: [name] }];
        const about = (await call('DescribeConfigs', { resources, includeDocumentation: true }, node)).results[0].configs[0]?.documentation;
        const input = h('input', { value: value ?? '', type: isSensitive ? 'password' : 'text' });
        const unset = h('input', { type: 'checkbox', onchange: () => { input.disabled = unset.checked; } });
        vettedDialog(name, [h('p', 'dim', about), field(`Value${UNITS.find(([end]) => name.endsWith(end))?.[1] ?? ''}`, input),
            h('p', '', everywhere ? 'This changes it for all brokers.' : h('label', '', unset, ' Reset to the default'))], 'Save', accepted => {
            const configs = [{ name, configOperation: unset.checked ? UNSET : SET, value: input.value }];
            const change = { ...resource, ...everywhere && { resourceName: '' }, configs };
            return call('IncrementalAlterConfigs', { resources: [change] }, node, { accepted });
        });
    }

    /** @type {Table<Setting>} */
    const table = new Table([
        words('Setting', s => s.name),
        { title: 'Value', show: shown, style: 'wide' },
        { title: 'Source', show: s => badge(s.configSource === DEFAULT ? 'dim' : 'good', SOURCES[s.configSource]) },
        { title: '', show: s => !s.readOnly && ![REGISTRY, MIRROR].includes(s.name) && action('Edit', () => edit(s), 'plain') },
    ], { find: s => s.name });
    return {
        node: card('', table.node),
        async refresh() {
            /** @type {Setting[]} */
            const all = (await call('DescribeConfigs', { resources: [{ ...resource, configurationKeys: null }] }, node)).results[0].configs;
            table.set(all.sort((a, b) => a.configSource - b.configSource || a.name.localeCompare(b.name)));
        },
    };
}
