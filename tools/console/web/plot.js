// Plots over time, and bars.
import { session } from './api.js';
import { fill, h, refreshNow, select } from './dom.js';
import { bound, time } from './format.js';

/** How far back all plots reach, as the API takes it. */
export const reach = { span: 'recent' };

export function reachChoice() {
    const choice = select('Time range', ['Last 15 minutes', 'Last 24 hours']);
    choice.selectedIndex = Number(reach.span === 'day');
    choice.onchange = () => {
        reach.span = choice.selectedIndex ? 'day' : 'recent';
        refreshNow();
    };
    return choice;
}

/** Why a named user's plot of topics or groups is short. It takes no history from others, who may see more. */
export const youngHistory = () => ['', '(token)'].includes(session.user) ? '' : 'History begins at your sign-in.';

/** @param {string} tag @param {Record<string, string>} attributes */
function svg(tag, attributes) {
    const element = document.createElementNS('http://www.w3.org/2000/svg', tag);
    for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
    return element;
}

/** A round number that is not below `most`, and whose half is round too.
 * @param {number} most */
function ceiling(most) {
    const power = 10 ** Math.floor(Math.log10(Math.max(most, 1)));
    return power * ([2, 3, 4, 6, 8].find(n => n * power >= most) ?? 10);
}

/** Runs of [x, y] in percent. Large clusters are not measured in every step: only a long gap breaks the line, or a failed measurement.
 * @param {Count[]} values @param {Count[]} partial @param {number} top */
function runs(values, partial, top) {
    /** @type {string[][][]} */
    const all = [];
    let last = -Infinity;
    values.forEach((value, i) => {
        if (value === null && partial[i]) last = -Infinity;
        if (value === null) return;
        if (i - last > 8) all.unshift([]);
        all[0].push([100 * i / (values.length - 1), 100 - 100 * value / top].map(n => n.toFixed(2)));
        last = i;
    });
    // A lone value would be a dot. It is the mean of its step, so it is drawn as wide as that.
    const width = 100 / (values.length - 1), before = (/** @type {string} */ x) => Math.abs(Number(x) - width).toFixed(2);
    return all.map(run => run.length > 1 ? run : [[before(run[0][0]), run[0][1]], run[0]]);
}

export class Plot {
    /** @param {string} title @param {Record<string, string>} lines labels by the names of series @param {(n: Sum) => string} format */
    constructor(title, lines, format) {
        this.title = title;
        this.lines = lines;
        this.format = format;
        /** @type {Count[][]} */
        this.values = [];
        /** By step, above 0: the first line is a lower bound there, or not known.
         * @type {Count[]} */
        this.partial = [];
        this.step = 0;
        /** Where the pointer is, from 0 to 1.
         * @type {Count} */
        this.pointer = null;
        this.legend = h('div', 'row');
        this.x = h('div', 'x');
        this.y = h('div', 'y');
        this.heading = h('h2');
        this.note = h('div', 'note dim');
        this.picture = svg('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img' });
        this.rename(title);
        const frame = h('div', 'frame', this.y, this.picture, this.note);
        frame.onpointermove = frame.onpointerleave = event => {
            const box = frame.getBoundingClientRect();
            this.pointer = event.type === 'pointermove' ? Math.min(1, Math.max(0, (event.clientX - box.left) / box.width)) : null;
            this.draw();
        };
        this.node = h('section', 'card plot', h('div', 'row', this.heading, this.legend), frame, this.x);
    }

    /** @param {string} title */
    rename(title) {
        fill(this.heading, title);
        this.picture.setAttribute('aria-label', title);
    }

    /** Without a past the plot is not shown. The time before the first value is left out.
     * @param {Past | undefined} past @param {string} young shown while the values do not yet fill the plot */
    set(past, young = '') {
        this.node.hidden = !past;
        if (!past) return;
        const values = Object.keys(this.lines).map(name => past[name]), n = values[0].length;
        const partial = past[`${Object.keys(this.lines)[0]}Partial`] ?? [];
        const first = values[0].findIndex((_, i) => partial[i] || values.some(line => line[i] !== null));
        const from = Math.min(first < 0 ? n : first, n - 1 - Math.ceil(n / 15));
        // A lower bound of 0 says nothing.
        this.values = values.map(line => line.map((value, i) => partial[i] && !value ? null : value).slice(from));
        this.partial = partial.slice(from);
        this.step = past.step * 1000;
        fill(this.note, (first < 0 || n - first < this.values[0].length) && young);
        this.draw();
    }

    /** For figures of one broker on a page about the whole cluster.
     * @param {Answers['broker'] | null} broker */
    setOfBroker(broker) {
        if (broker) this.rename(`${this.title}, broker ${broker.node}`);
        this.set(broker?.past);
    }

    draw() {
        if (!this.values.length) return;
        const last = this.values[0].length - 1, at = Math.round((this.pointer ?? 1) * last), pointed = this.pointer !== null;
        const top = ceiling(Math.max(...this.values.flat().map(Number)));
        const clock = (/** @type {number} */ i) => time(Date.now() - (last - i) * this.step).slice(11, this.step < 60000 ? 19 : 16);
        const x = (/** @type {number} */ i) => (100 * Math.max(0, i) / last).toFixed(2);
        const bands = this.partial.flatMap((partial, i) => partial ? `M${x(i - 1)},0H${x(i)}V100H${x(i - 1)}Z` : []);
        fill(this.picture, svg('path', { class: 'rule', d: 'M0,0H100M0,50H100M0,100H100' }),
            bands.length > 0 && svg('path', { class: 'partial', d: bands.join('') }),
            this.values.map((line, i) => runs(line, this.partial, top).map(run => [
                svg('path', { class: `area c${i}`, d: `M${run[0][0]},100L${run.join('L')}V100Z` }),
                svg('path', { class: `line c${i}`, d: `M${run[0]}L${run.join('L')}` })])),
            pointed && svg('path', { class: 'cursor', d: `M${100 * at / last},0V100` }));
        fill(this.y, [top, top / 2, 0].map(n => h('span', '', this.format(n))));
        fill(this.x, [clock(0), clock(last / 2), 'now'].map(label => h('span', '', label)));
        fill(this.legend, pointed && h('span', 'dim', clock(at)), Object.values(this.lines).map((label, i) =>
            h('span', `legend c${i}`, `${label} `, h('b', '', this.format(this.valueAt(i, at))))),
        bands.length > 0 && h('span', 'legend partial', 'incomplete'));
    }

    /** A step that has not been measured takes the value of the one before.
     * @param {number} line @param {number} at */
    valueAt(line, at) {
        const step = this.values[line][at] === null && !this.partial[at] ? at - 1 : at, value = this.values[line][step] ?? null;
        return value === null ? null : bound(value, !this.partial[step]);
    }
}

/** Each colour has its own pattern, which a `legend` of that colour repeats.
 * @param {{title: string, value: number, colour: number}[]} pieces @param {number} whole */
export function bar(pieces, whole) {
    return h('div', 'bar', pieces.map(({ title, value, colour }) => {
        const piece = h('span', { title, className: `c${colour}` });
        piece.style.width = `${(100 * value / (whole || 1)).toFixed(1)}%`;
        return piece;
    }));
}
