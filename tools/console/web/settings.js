// Settings of a topic or a broker: those that somebody has set come first.
import { call, unlessRefused } from './api.js';
import { badge, card, h } from './dom.js';
import { bytes, millis } from './format.js';
import { action, field, vettedDialog } from './forms.js';
import { Table, words } from './table.js';

/** @typedef {{name: string, value: string | null, readOnly: boolean, configSource: number, isSensitive: boolean}} Setting */

export const TOPIC = 2, BROKER = 4;
const SOURCES = ['unknown', 'this topic', 'this broker', 'all brokers', "the broker's file", 'default'], ALL_BROKERS = 3, DEFAULT = 5;
const ORIGINS = ['of unknown origin', 'set for this topic', 'set for this broker', 'set for all brokers', "set in the broker's file", 'the default'];
const THIS_TOPIC = 1, THIS_BROKER = 2;
/** A broker learns of a change a moment after the controller has confirmed it. */
const READ_BACK_TRIES = 20, READ_BACK_MS = 100;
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

    /** @param {string} name @returns {Promise<(Setting & {documentation: string}) | undefined>} */
    async function describe(name) {
        const resources = [{ ...resource, configurationKeys: [name] }];
        return (await call('DescribeConfigs', { resources, includeDocumentation: true }, node)).results[0].configs[0];
    }

    /** What applies after a change, as the broker reports it.
     * @param {string} name @param {(now: Setting) => boolean} arrived */
    async function readBack(name, arrived) {
        for (let tries = 1; ; tries++) {
            const now = await describe(name).catch(unlessRefused);
            if (!now) return 'The change was accepted, but the setting cannot be read now.';
            const state = `${now.isSensitive ? 'hidden' : now.value || 'empty'}, which is ${ORIGINS[now.configSource]}.`;
            if (arrived(now)) return `The value is now ${state}`;
            if (tries === READ_BACK_TRIES) return `The change was accepted, but the value is still ${state}`;
            await new Promise(resolve => setTimeout(resolve, READ_BACK_MS));
        }
    }

    /** @param {Setting} listed */
    async function edit(listed) {
        const described = await describe(listed.name), { name, value, isSensitive, configSource } = described ?? listed;
        // With eligible leader replicas it is always set for all brokers, and can be neither removed nor set for one.
        const everywhere = resourceType === BROKER && name === 'min.insync.replicas' && configSource === ALL_BROKERS;
        const here = everywhere ? ALL_BROKERS : resourceType === TOPIC ? THIS_TOPIC : THIS_BROKER, inherited = configSource !== here;
        const input = h('input', { value: value ?? '', type: isSensitive ? 'password' : 'text' }), before = input.value;
        const unset = h('input', { type: 'checkbox', onchange: () => { input.disabled = unset.checked; } });
        const keep = h('input', { type: 'checkbox' });
        const choice = everywhere ? h('p', '', 'This changes it for all brokers.') : !inherited ? h('label', '', unset, ' Reset to the default') : [
            h('p', '', `The value is ${ORIGINS[configSource]}. A new one is ${ORIGINS[here]} only.`),
            !isSensitive && h('label', '', keep, ' Keep this value even if the inherited one changes')];
        const label = `Value${UNITS.find(([end]) => name.endsWith(end))?.[1] ?? ''}`;
        vettedDialog(name, [h('p', 'dim', described?.documentation), field(label, input), choice], 'Save', async accepted => {
            // A broker reloads a key store when its unchanged location is saved again.
            const reloads = name.endsWith('store.location') && !inherited;
            if (input.value === before && !unset.checked && !keep.checked && !reloads) return 'Nothing was changed.';
            const configs = [{ name, configOperation: unset.checked ? UNSET : SET, value: input.value }];
            const change = { ...resource, ...everywhere && { resourceName: '' }, configs };
            await call('IncrementalAlterConfigs', { resources: [change] }, node, { accepted });
            return readBack(name, now => unset.checked ? now.configSource !== here
                : now.configSource === here && (inherited || isSensitive || reloads || now.value !== value));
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
