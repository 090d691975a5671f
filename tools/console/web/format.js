// Numbers, times and bytes as people read them. What is not known is a dash, and a sum with unknown parts has a ≥.

/** @param {(n: number) => string} show @returns {(n: Sum | undefined) => string} */
const known = show => n => n == null ? '–' : typeof n === 'object' ? `≥ ${show(n.atLeast)}` : show(n);

/** The part that is known.
 * @param {Sum} n */
export const least = n => typeof n === 'number' ? n : n?.atLeast ?? 0;

/** @param {number} n @param {boolean} whole @returns {Sum} */
export const bound = (n, whole) => whole ? n : n ? { atLeast: n } : null;

/** @param {Sum[]} parts */
export const total = parts => bound(sum(parts.map(least)), parts.every(n => typeof n === 'number'));

/** @param {number} n @param {string[]} units @param {number[]} steps from each unit to the next */
function scaled(n, units, steps = units.map(() => 1000)) {
    let at = 0;
    while (at < units.length - 1 && Number(n.toPrecision(3)) >= steps[at]) n /= steps[at++];
    return `${Number(n.toPrecision(3))} ${units[at]}`;
}

export const count = known(n => n.toFixed(0).replace(/\B(?=(\d{3})+$)/g, ','));
export const short = known(n => scaled(n, ['', 'K', 'M', 'B', 'T']).replace(' ', ''));
export const bytes = known(n => scaled(n, ['B', 'kB', 'MB', 'GB', 'TB', 'PB']));
export const byteRate = known(n => `${bytes(n)}/s`);
export const nanos = known(n => n ? scaled(n, ['ns', 'µs', 'ms', 's']) : '0');
export const millis = known(n => scaled(Math.max(n, 0), ['ms', 's', 'min', 'h', 'days', 'years'], [1000, 60, 60, 24, 365]));
export const ago = known(ms => ms < 5000 ? 'just now' : `${millis(Math.round(ms / 1000) * 1000)} ago`);

/** Local time. Producers may write any number there. */
export const time = known(ms => {
    const local = new Date(ms - new Date(ms).getTimezoneOffset() * 60000);
    return isNaN(local.getTime()) ? String(ms) : local.toISOString().replace('T', ' ').slice(0, -1);
});

/** @param {Sum} n @param {string} thing */
export function many(n, thing) {
    if (n === null) return `an unknown number of ${thing}s`;
    return `${typeof n === 'object' ? 'at least ' : ''}${count(least(n))} ${thing}${least(n) === 1 ? '' : 's'}`;
}

/** @param {string} text */
export const capital = text => text[0].toUpperCase() + text.slice(1);

/** @param {Count[]} numbers */
export const sum = numbers => numbers.map(n => n ?? 0).reduce((all, n) => all + n, 0);

/** @param {string} base64 */
export const decode = base64 => Uint8Array.from(atob(base64), letter => letter.charCodeAt(0));

/** @param {Uint8Array} data */
export const hex = data => Array.from(data, byte => byte.toString(16).padStart(2, '0')).join(' ');

/** null if it is no text in UTF-8.
 * @param {Uint8Array} data @param {boolean} cut whether its last character may be incomplete */
export function text(data, cut) {
    try {
        return data.some(byte => byte < 9) ? null : new TextDecoder('utf-8', { fatal: true }).decode(data, { stream: cut });
    } catch {
        return null;
    }
}
