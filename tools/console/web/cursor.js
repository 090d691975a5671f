// Goes through partitions of a topic, forwards or backwards, and merges their records by time. Kafka reads forwards only, so each
// partition is read in windows, which grow while they bring little: in a search, or where compaction has left gaps.
import { api } from './api.js';

const PAGE = 50, WINDOW_MAX = 20000;
/** What one page may cost; after it the person decides whether to go on. */
const BUDGET_BYTES = 256e6, BUDGET_MS = 10000;

export class Cursor {
    /** @param {Query} query @param {Stretch[]} stretches @param {boolean} backwards
     * @param {string} id of the topic that the offsets belong to */
    constructor(query, stretches, backwards, id) {
        const window = Math.min(PAGE, Math.ceil(10 * PAGE / stretches.length));
        this.query = query;
        this.id = id;
        this.backwards = backwards;
        /** `at` to `until` is not read yet; `found` is read and not handed out, the next one last. */
        this.parts = stretches.map(stretch => ({ ...stretch, window, found: /** @type {Message[]} */ ([]) }));
        this.scanned = 0;
        this.bytes = 0;
        this.unread = 0;
    }

    get searching() {
        return Boolean(this.query.search || this.query.filter);
    }

    get done() {
        return this.parts.every(p => p.at >= p.until && !p.found.length);
    }

    /** All that fits the query in these stretches.
     * @param {Stretch[]} parts @param {() => boolean} wanted */
    async read(parts, wanted) {
        /** @type {Message[]} */
        const found = [];
        while ((parts = parts.filter(p => p.at < p.until)).length && wanted()) {
            const { id, records, next, scanned, bytes, unread } = await api('records', { ...this.query, parts: parts.slice(0, 2000) });
            if (id !== this.id) throw new Error('The topic was deleted and created anew. Press Show.');
            if (next.every((at, i) => at <= parts[i].at)) throw new Error('The records are currently unavailable.');
            parts = parts.map((p, i) => ({ ...p, at: next[i] ?? p.at }));
            found.push(...records);
            this.scanned += scanned;
            this.bytes += bytes;
            this.unread += unread;
        }
        return found;
    }

    /** @param {Cursor['parts']} dry @param {() => boolean} wanted */
    async refill(dry, wanted) {
        const windows = dry.map(({ partition, at, until, window }) => this.backwards
            ? { partition, at: Math.max(at, until - window), until } : { partition, at, until: Math.min(until, at + window) });
        const before = this.bytes, found = await this.read(windows, wanted), byPartition = new Map(dry.map(p => [p.partition, p]));
        for (const record of this.backwards ? found : found.reverse()) byPartition.get(record.partition)?.found.push(record);
        dry.forEach((p, i) => {
            if (this.backwards) p.until = windows[i].at;
            else p.at = windows[i].until;
            if (p.found.length < PAGE && this.bytes - before < BUDGET_BYTES / 16) p.window = Math.min(4 * p.window, WINDOW_MAX);
        });
    }

    /** @param {() => boolean} wanted is asked before each request; once it says no, the cursor is of no further use */
    async page(wanted) {
        /** @type {Message[]} */
        const page = [];
        const bytes = this.bytes + BUDGET_BYTES, deadline = Date.now() + BUDGET_MS;
        const rank = (/** @type {Message[]} */ found) => (found[found.length - 1].time ?? 0) * (this.backwards ? 1 : -1);
        while (page.length < PAGE && wanted()) {
            const dry = this.parts.filter(p => !p.found.length && p.at < p.until);
            if (dry.length && this.bytes < bytes && Date.now() < deadline) {
                await this.refill(dry, wanted);
                continue;
            }
            const ready = this.parts.map(p => p.found).filter(found => found.length);
            if (!ready.length) break;
            page.push(...ready.reduce((a, b) => rank(b) > rank(a) ? b : a).splice(-1));
        }
        return page;
    }
}
