// The records of a topic: browsing, searching, and the live tail.
import { EARLIEST, LATEST, Refusal, api } from './api.js';
import { Cursor } from './cursor.js';
import { address, button, card, fill, h, messageOf, select } from './dom.js';
import { exportDialog } from './export.js';
import { bytes, count, many, sum, time } from './format.js';
import { dialog, openOnce, placeInput } from './forms.js';
import { fetchRecord, preview, recordDialog, showRecord, transactionBadge } from './record.js';
import { copyButton, linkTo } from './share.js';
import { Table } from './table.js';

const TAIL_MS = 700, TAIL_ROWS = 200, TAIL_SEARCHED = 50000;
/** The start positions, as a link names them. */
const FROM = ['newest', 'oldest', 'time', 'offset'];
const NAMED_MAX = 8;

const pause = () => new Promise(resolve => setTimeout(resolve, TAIL_MS));

/** @param {number[]} partitions */
function unavailableText(partitions) {
    const more = partitions.length > NAMED_MAX ? ` and ${count(partitions.length - NAMED_MAX)} more` : '';
    return partitions.length === 1 ? `partition ${partitions[0]} is unavailable`
        : `partitions ${partitions.slice(0, NAMED_MAX).join(', ')}${more} are unavailable`;
}

/** Undefined only if the partition is known to have no record there.
 * @param {string} topic @param {number} partition @param {number} offset */
async function linkedRecord(topic, partition, offset) {
    const { offsets, unavailable } = await api('offsets', { topic, time: LATEST });
    if (unavailable.includes(partition)) throw new Error(`Partition ${partition} is unavailable.`);
    if (offset >= (offsets[partition] ?? 0)) return undefined;
    return fetchRecord(topic, partition, offset);
}

export class Browser {
    /** @param {string} topic @param {URLSearchParams} linked a search, or a record */
    constructor(topic, linked) {
        this.topic = topic;
        this.linked = linked;
        /** Of the search that is shown. */
        this.address = '';
        /** Counts the starts: what an earlier one began ends by itself. */
        this.run = 0;
        this.live = false;
        /** @type {Query | undefined} Of the rows that are shown. */
        this.applied = undefined;
        /** @type {Cursor | undefined} It has read them. */
        this.cursor = undefined;
        /** What they leave out, apart from the records that the cursor could not judge. */
        this.omitted = { unavailable: /** @type {number[]} */ ([]), skipped: 0, earlierTopic: false };
        this.from = select('Start position', ['Newest first', 'Oldest first', 'From a time', 'From an offset']);
        this.place = placeInput(this.from);
        this.partition = select('Partition', ['All partitions']);
        this.search = h('input', { type: 'search', placeholder: 'Search keys, values, headers', ariaLabel: 'Search' });
        this.filter = h('input', { type: 'search', placeholder: 'Filter: status = PAID and total > 10', ariaLabel: 'Field filter' });
        this.committed = h('input', { type: 'checkbox' });
        this.tail = button('Live', () => this.toggle());
        this.more = button('More', () => {});
        this.status = h('span', 'dim');
        this.stale = h('span', { className: 'warn', hidden: true }, 'Not applied yet: press Show.');
        /** @param {Message} r @param {Bytes} field */
        const opener = (r, field) => h('span', { className: 'opens', onclick: () => String(getSelection()) || showRecord(topic, r) },
            preview(field, undefined, field === r.key));
        /** @type {Table<Message>} */
        this.table = new Table([
            { title: 'Time', show: r => button(time(r.time), () => showRecord(topic, r), 'plain') },
            { title: 'Partition', show: r => r.partition, style: 'number' },
            { title: 'Offset', show: r => button(r.offset, () => showRecord(topic, r), 'plain'), style: 'number' },
            { title: 'Key', show: r => opener(r, r.key), style: 'short' },
            { title: 'Value', show: r => [transactionBadge(r), r.transaction && ' ', opener(r, r.value)], style: 'wide' },
            { title: 'Size', show: r => bytes(r.value?.size), style: 'number' },
        ], { empty: 'No records.', size: Number.MAX_SAFE_INTEGER });
        /** @type {HTMLFormElement} */
        const controls = h('form', 'row tools', this.from, this.place.node, this.partition, this.search, this.filter,
            h('label', '', this.committed, ' Committed only'), h('button', '', 'Show'), this.tail,
            copyButton('Copy link', () => linkTo(this.address), ''),
            button('Export', () => controls.reportValidity() && openOnce('Export', () => this.export())), this.status, this.stale);
        controls.oninput = () => {
            const { search, filter } = this.applied ?? this.query();
            this.stale.hidden = search === this.search.value && filter === this.filter.value;
        };
        controls.onsubmit = controls.onchange = event => {
            event.preventDefault();
            if (event.target !== this.search && event.target !== this.filter && controls.checkValidity()) this.restart();
        };
        this.node = card('', controls, this.table.node, h('div', 'row end', this.more));
        this.restore();
    }

    /** @param {Answers['topic']} now */
    async refresh({ topic }) {
        for (let i = this.partition.length - 1; i < topic.partitions; i++) this.partition.append(h('option', '', `Partition ${i}`));
        if (this.run) return;
        this.partition.value = `Partition ${this.linked.get('partition')}`;
        this.partition.selectedIndex = Math.max(0, this.partition.selectedIndex);
        await Promise.all([this.restart(), this.showLinked()]);
    }

    /** Sets the controls as the link says, before the user can type. The partitions are not known yet. */
    restore() {
        const get = (/** @type {string} */ name) => this.linked.get(name) ?? '', at = Number(get('at')) || 0;
        this.search.value = get('search');
        this.filter.value = get('filter');
        this.committed.checked = get('committed') === '1';
        this.from.selectedIndex = Math.max(0, FROM.indexOf(get('from')));
        this.from.dispatchEvent(new Event('input'));
        this.place.input.value = get('from') === 'time' ? time(at).slice(0, 19).replace(' ', 'T') : get('at');
    }

    /** Puts the search into the address. A time goes there in ms, so that it means the same in every time zone. */
    remember() {
        const from = this.from.selectedIndex, partition = this.partition.selectedIndex;
        const state = Object.entries({
            name: this.topic, search: this.search.value, filter: this.filter.value, committed: this.committed.checked ? '1' : '',
            partition: partition ? `${partition - 1}` : '', from: from ? FROM[from] : '',
            at: this.place.input.required ? `${this.place.read()}` : '',
        });
        this.address = address('topic', Object.fromEntries(state.filter(([, value]) => value)));
        if (this.run > 1 && this.node.isConnected) history.replaceState(null, '', this.address);
    }

    async showLinked() {
        const [, partition, offset] = /^(\d{1,9})-(\d{1,16})$/.exec(this.linked.get('record') ?? '') ?? [];
        if (!offset) return;
        const found = await linkedRecord(this.topic, Number(partition), Number(offset))
            .catch(error => `The record cannot be read now. ${messageOf(error)}`);
        if (!this.node.isConnected) return;
        if (typeof found === 'object') recordDialog(this.topic, found);
        else dialog(`Partition ${partition}, offset ${offset}`, h('p', 'bad', found ?? 'No record at this offset.'));
    }

    /** @returns {Query} */
    query() {
        return { topic: this.topic, search: this.search.value, filter: this.filter.value, committed: Number(this.committed.checked) };
    }

    /** Where the controls say that reading begins, and where the partitions end now. */
    async range(committed = 0) {
        const from = this.from.value, place = this.place.read();
        const [first, last] = await Promise.all([api('offsets', { topic: this.topic, time: from === 'From a time' ? place : EARLIEST }),
            api('offsets', { topic: this.topic, time: LATEST, committed })]);
        const begins = from === 'From an offset' ? first.offsets.map(at => Math.max(at ?? 0, place)) : first.offsets;
        const unavailable = this.chosen([...first.unavailable, ...last.unavailable]);
        return { id: first.id, parts: this.stretches(begins, last.offsets), ends: last.offsets, unavailable };
    }

    /** Those of them that the list is about, each once.
     * @param {number[]} partitions */
    chosen(partitions) {
        const only = this.partition.selectedIndex - 1;
        return [...new Set(partitions)].filter(partition => only < 0 || partition === only);
    }

    /** By the controls as they are, which the list then follows too. */
    export() {
        const query = this.query();
        if (!this.stale.hidden) this.restart();
        exportDialog(this.topic, async () => ({ query, ...await this.range() }));
    }

    /** What the tail has brought stays when it is stopped. */
    toggle() {
        this.live = this.from.disabled = !this.live;
        this.tail.ariaPressed = String(this.live);
        this.run++;
        this.report('Stopped');
        if (!this.live) return;
        this.from.selectedIndex = 0;
        this.from.dispatchEvent(new Event('input'));
        this.restart();
    }

    /** Of the partitions that are chosen and served.
     * @param {Count[]} begins @param {Count[]} ends @returns {Stretch[]} */
    stretches(begins, ends) {
        const only = this.partition.selectedIndex - 1;
        return ends.flatMap((until, partition) =>
            until === null || (only >= 0 && only !== partition) ? [] : [{ partition, at: begins[partition] ?? until, until }]);
    }

    /** `earlierTopic`: the rows that were shown are of a deleted topic with this name. */
    async restart(earlierTopic = false) {
        const run = ++this.run, wanted = () => run === this.run && this.node.isConnected;
        const query = this.applied = this.query(), backwards = this.from.value === 'Newest first';
        this.remember();
        this.more.hidden = this.stale.hidden = true;
        this.cursor = undefined;
        this.omitted = { unavailable: [], skipped: 0, earlierTopic };
        this.list([], '');
        this.report('Reading…');
        while (wanted()) {
            try {
                const { id, parts, ends, unavailable } = await this.range(query.committed);
                if (!wanted()) return;
                const cursor = this.cursor = new Cursor(query, parts, backwards, id);
                this.omitted.unavailable = unavailable;
                await this.turn(cursor, [], wanted);
                if (this.live) this.follow(cursor, ends, wanted);
                return;
            } catch (error) {
                if (wanted()) this.complain(error);
                // Live outlasts an outage, but a rejected filter stays rejected.
                if (!this.live || (error instanceof Refusal && error.status === 400)) return;
            }
            await pause();
        }
    }

    /** @param {Message[]} rows */
    list(rows, empty = 'No records.') {
        this.table.options.empty = empty;
        this.table.set(rows);
    }

    /** Every status is set here, so that none lacks what the rows leave out.
     * @param {Child[]} state */
    report(...state) {
        const { unavailable, skipped, earlierTopic } = this.omitted, unread = this.cursor?.unread ?? 0;
        const warnings = [
            earlierTopic && 'the topic was deleted and created anew',
            unavailable.length > 0 && unavailableText(unavailable),
            unread > 0 && `the fields of ${count(unread)} could not be read`,
            skipped > 0 && `${count(skipped)} skipped to keep up`,
        ];
        fill(this.status, state, warnings.map(text => text && h('span', 'warn', ` · ${text}`)));
    }

    /** @param {unknown} error */
    complain(error) {
        this.report(h('span', 'bad', messageOf(error)));
    }

    /** @param {Cursor} cursor @param {Message[]} before @param {() => boolean} wanted */
    async turn(cursor, before, wanted) {
        const searched = () => cursor.searching && ` · ${count(cursor.scanned)} searched (${bytes(cursor.bytes)})`;
        this.more.hidden = true;
        const rows = before.concat(await cursor.page(() => {
            if (wanted()) this.report('Reading…', searched());
            return wanted();
        }));
        if (!wanted()) return;
        this.list(rows, this.omitted.unavailable.length || cursor.unread ? 'No records among those that could be read.' : 'No records.');
        this.report(many(rows.length, 'record'), searched(), !cursor.done && ' so far');
        this.more.hidden = cursor.done || this.live;
        this.more.onclick = () => this.turn(cursor, rows, wanted).catch(error => wanted() && this.complain(error));
    }

    /** Goes on where it was after a failure. Of more than anybody can read it takes the newest, and says so.
     * It starts again for a new topic, and for the return of a partition that it has never read.
     * @param {Cursor} cursor @param {Count[]} seen @param {() => boolean} wanted */
    async follow(cursor, seen, wanted) {
        for (const unlisted = this.omitted.unavailable; wanted(); await pause()) {
            if (document.hidden) continue;
            try {
                const { id, offsets: ends, unavailable } = await api('offsets', { ...cursor.query, time: LATEST });
                if (!wanted()) return;
                if (id !== cursor.id || unlisted.some(partition => seen[partition] == null && ends[partition] != null)) {
                    this.restart(id !== cursor.id);
                    return;
                }
                this.omitted.unavailable = this.chosen([...unlisted, ...unavailable]);
                const grown = this.stretches(ends.map((_, i) => seen[i] ?? 0), ends).filter(p => p.at < p.until);
                const most = Math.ceil((cursor.searching ? TAIL_SEARCHED : TAIL_ROWS) / grown.length);
                const found = await cursor.read(grown.map(p => ({ ...p, at: Math.max(p.at, p.until - most) })), wanted);
                if (!wanted()) return;
                this.omitted.skipped += sum(grown.map(p => Math.max(0, p.until - most - p.at)));
                seen = ends.map((end, i) => end ?? seen[i]);
                found.reverse().sort((a, b) => Number(b.time) - Number(a.time));
                if (found.length) this.table.set(found.concat(this.table.rows).slice(0, TAIL_ROWS));
                this.report('Following');
            } catch (error) {
                if (wanted()) this.complain(error);
            }
        }
    }
}
