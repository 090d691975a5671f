// Saves all committed records that match a search, as JSON Lines. The console sends them piece by piece. The browser keeps the pieces
// as blobs, which it may move to disk, and gets a file only when all have arrived.
import { LATEST, api } from './api.js';
import { button, fill, h, messageOf } from './dom.js';
import { count, many, sum } from './format.js';
import { dialog } from './forms.js';
import { save } from './share.js';

const WAIT_MS = 1000, PARTS_MAX = 2000;

/** @typedef {{query: Query, id: string, parts: Stretch[], unavailable: number[]}} Plan */
/** @typedef {{saved: number, aborted: number, unread: number, pieces: Blob[]}} Result */

/** Only then is it known which of the records are aborted.
 * @param {Plan} plan @param {(text: string) => boolean} report says whether to go on */
async function awaitTransactions({ query, parts }, report) {
    for (;;) {
        const { offsets } = await api('offsets', { topic: query.topic, time: LATEST, committed: 1 });
        const held = parts.find(p => (offsets[p.partition] ?? -1) < p.until), end = held && offsets[held.partition];
        if (!held) return;
        if (end == null) throw new Error(`Partition ${held.partition} is unavailable.`);
        if (!report(`Waiting: an open transaction hides the records of partition ${held.partition} from offset ${end} on.`)) return;
        await new Promise(resolve => setTimeout(resolve, WAIT_MS));
    }
}

/** null: cancelled.
 * @param {Plan} plan @param {(text: string, share?: number) => boolean} report @returns {Promise<Result | null>} */
async function collect(plan, report) {
    let parts = plan.parts.filter(p => p.at < p.until);
    const left = () => sum(parts.map(p => p.until - p.at)), all = left();
    /** @type {Result} */
    const result = { saved: 0, aborted: 0, unread: 0, pieces: [] };
    if (plan.unavailable.length) throw new Error(`Partition ${plan.unavailable[0]} is unavailable.`);
    await awaitTransactions({ ...plan, parts }, report);
    const progress = () => `${count(all - left())} of ${many(all, 'offset')} read, ${many(result.saved, 'record')} found.`;
    while (report(progress(), 1 - left() / (all || 1))) {
        if (!parts.length) return result;
        const piece = await api('export', { ...plan.query, parts: parts.slice(0, PARTS_MAX) });
        if (piece.id !== plan.id) throw new Error('The topic was deleted meanwhile.');
        if (piece.next.every((at, i) => at <= parts[i].at)) throw new Error(`Partition ${parts[0].partition} is unavailable.`);
        const blob = new Blob([piece.lines]);
        // A browser that has no room for a blob says so only when it is read.
        await blob.slice(-1).arrayBuffer().catch(() => {
            throw new Error('The browser has no room for more. Use sluice consume --json.');
        });
        result.pieces.push(blob);
        result.saved += piece.saved;
        result.aborted += piece.aborted;
        result.unread += piece.unread;
        parts = parts.map((p, i) => ({ ...p, at: piece.next[i] ?? p.at })).filter(p => p.at < p.until);
    }
    return null;
}

/** @param {string} topic @param {() => Promise<Plan>} plan */
export function exportDialog(topic, plan) {
    const status = h('div', '', h('p', '', 'Starting…')), bar = h('progress', { max: 1, value: 0, ariaLabel: 'Progress' });
    const box = dialog(`Export from ${topic}`, [bar, status], 'Cancel'), file = `${topic}.jsonl`;
    /** @param {Result} result */
    function keep({ pieces, saved, aborted, unread }) {
        save(pieces, file);
        fill(status, h('p', '', `Saved ${many(saved, 'record')} as ${file}.`),
            aborted > 0 && h('p', '', `Left out: ${many(aborted, 'record')} of aborted transactions.`),
            unread > 0 && h('p', 'warn', `Left out: ${many(unread, 'record')} whose fields could not be read.`));
    }
    plan().then(planned => collect(planned, (text, share = 0) => {
        fill(status, h('p', '', text));
        bar.value = share;
        return box.open;
    })).then(result => {
        if (!result?.unread) return result && keep(result);
        return fill(status, h('p', 'bad', `Not exported: the fields of ${many(result.unread, 'record')} could not be read, and may match.`),
            button(`Save the ${count(result.saved)} found anyway`, () => keep(result)));
    }).catch(error => {
        bar.hidden = true;
        fill(status, h('p', 'bad', `Not exported. ${messageOf(error)}`));
    }).finally(() => box.querySelector('button.primary')?.replaceChildren('Close'));
}
