// Disks of all brokers, and the storage engine of the one that the console runs in.
import { api, session, unlessRefused } from './api.js';
import { badge, card, fill, h, notice, tiles } from './dom.js';
import { byteRate, bytes, count, least, millis, nanos, short, sum } from './format.js';
import { Plot, bar, reach, reachChoice, youngHistory } from './plot.js';
import { Table, figure, words } from './table.js';

const WATCHED_MIN_S = 300, RECENT_S = 120;
/** Below this factor, a higher recent rate is taken for the jitter of the samples. */
const FASTER = 1.5;

/** Bytes per second that the logs of the cluster grow by. That is the mean of the time shown, unless writes have just become faster.
 * Deletions always count by their mean, since retention frees much at once. null: it was not watched for long enough.
 * @param {Past} past */
function growth({ grown, step }) {
    const seen = grown.flatMap((size, i) => size === null ? [] : { size, at: i * step }), now = (grown.length - 1) * step;
    if (!seen.length || now - seen[0].at < WATCHED_MIN_S) return null;
    const rate = (/** @type {typeof seen} */ samples, /** @type {number} */ sign) =>
        sum(samples.slice(1).map((s, i) => Math.max(0, sign * (s.size - samples[i].size)))) / (now - samples[0].at);
    const older = seen.filter(s => s.at <= now - RECENT_S).length;
    const last = seen.slice(older - 1), mean = rate(seen, 1), recent = rate(last, 1);
    const lasts = last.slice(1).filter((s, i) => s.size > last[i].size).length > (last.length - 1) / 2; // unlike one burst
    return (lasts && recent > FASTER * mean ? recent : mean) - rate(seen, -1);
}

/** Bytes of all logs on a directory's volume. Kafka's protocol names no volumes, so the directories of a host count as one
 * if their capacity and free space agree, and their logs fit into the rest.
 * @param {Cluster} c @param {Dir} dir */
function logsOnVolume(c, dir) {
    const { total, usable } = dir, own = dir.size ?? 0, host = c.brokers.find(b => b.dirs.includes(dir))?.host;
    if (total === null || usable === null) return own;
    const alike = c.brokers.filter(b => b.host === host).flatMap(b => b.dirs)
        .filter(d => d.total === total && d.usable !== null && Math.abs(d.usable - usable) <= total / 1000);
    const all = sum(alike.map(d => d.size));
    return all <= total - usable ? all : own;
}

/** ms until a directory's volume is full, if the logs there take their share of the cluster's growth. null: they do not grow,
 * or that is not known.
 * @param {Cluster} c @param {Dir} dir @returns {Count} */
export function untilFull(c, dir) {
    if (!least(c.size) || dir.usable === null || dir.size === null) return null;
    const rate = (growth(c.past) ?? 0) * logsOnVolume(c, dir) / least(c.size);
    return rate > 0 ? 1000 * dir.usable / rate : null;
}

/** The brokers that have replicas or are registered, and do not report their directories.
 * @param {Cluster} c @returns {Missing[]} */
export const unreported = c => [...c.missing.map(node => ({ node, error: 'It is down.' })),
    ...c.brokers.flatMap(b => b.error ? { node: b.id, error: b.error } : [])];

/** @param {Answers['broker']} own */
function engine({ metrics, reactors, node }) {
    const total = (/** @type {string} */ name) => sum(metrics.filter(m => m.name === `sluice_${name}`).map(m => m.value));
    const hits = total('cold_hits_total'), reads = hits + total('cold_joined_total') + total('cold_misses_total');
    const reached = metrics.find(m => m.name === 'sluice_disks_at_limit' && m.value)?.labels;
    const pass = total('scrub_pass_bytes'), left = total('scrub_remaining_bytes');
    return tiles({
        [`I/O of broker ${node}`]: metrics.find(m => m.name === 'sluice_io_info' && m.value)?.labels.split('"')[1],
        Threads: reactors,
        'Disk limit reached': !reached ? 'none' : reached.includes('throughput')
            ? `throughput, ${byteRate(total('disk_limit_bytes_per_second'))}` : `IOPS, ${count(total('disk_limit_requests_per_second'))}`,
        Checkpoints: count(total('checkpoints_total')),
        Scrubber: left ? `${Math.floor(100 * (pass - left) / pass)} % done` : 'idle',
        'Scrubber findings': count(total('scrub_findings_total')),
        'Cache hits of cold reads': reads ? `${count(100 * hits / reads)} %` : '–',
        'Stalls caused by the broker': count(total('reactor_stalls_busy_total')),
        'Stalls caused by the host': count(total('reactor_stalls_total') - total('reactor_stalls_busy_total')),
    });
}

/** A broker reports only the capacity and what it may still use. The rest includes what the file system reserves, which df calls unused. */
const PIECES = [{ title: 'Logs', colour: 0 }, { title: 'Logs of other directories', colour: 1 }, { title: 'Other files, or reserved', colour: 6 }];

/** @param {Dir & {onVolume: number}} dir */
function usage({ error, size, total, usable, onVolume }) {
    if (error) return badge('bad', 'offline');
    if (size === null || total === null || usable === null) return null;
    const values = [size, onVolume - size, Math.max(0, total - usable - onVolume)];
    return bar(PIECES.map((piece, i) => ({ ...piece, title: `${piece.title}: ${bytes(values[i])}`, value: values[i] })), total);
}

/** @returns {Page} */
export function storagePage() {
    /** @type {Table<Dir & {broker: number, full: Count, onVolume: number}>} */
    const dirs = new Table([
        words('Broker', d => `${d.broker}`), words('Directory', d => d.path), { title: 'Volume', show: usage, style: 'wide' },
        figure('Log size', d => d.size, bytes), figure('Free', d => d.usable, bytes), figure('Capacity', d => d.total, bytes),
        figure('Full in', d => d.full, millis),
    ], { empty: 'Log directories require the Describe permission on the cluster.' });
    const legend = h('div', 'row end', PIECES.map(({ title, colour }) => h('span', `legend c${colour}`, title)));
    const size = new Plot('On disk, all replicas', { size: 'size' }, bytes), figures = h('div', 'tiles'), state = h('div', 'stack');
    const plots = !session.inside ? [] : [
        new Plot('Synced write (fsync) latency', { commit50: 'median', commit99: 'p99' }, nanos),
        new Plot('Produces and synced writes per second', { produces: 'produces', commits: 'writes' }, short),
        new Plot('Synced write size', { commitBytes: 'mean' }, bytes),
        new Plot('Read for consumers', { bytesOut: 'all', coldBytes: 'from disk' }, byteRate),
        new Plot('Appended', { bytesIn: 'batches' }, byteRate)];
    return {
        title: 'Storage',
        actions: reachChoice(),
        body: [state, card('Log directories', dirs.node, legend), figures, h('div', 'grid', [size, ...plots].map(plot => plot.node))],
        async refresh() {
            const [c, own] = await Promise.all([api('cluster', reach), session.inside ? api('broker', reach).catch(unlessRefused) : null]);
            fill(state, unreported(c).map(m => notice('warn', `Broker ${m.node} is not included.`, m.error)));
            dirs.set(c.brokers.flatMap(b => b.dirs.map(dir => ({ ...dir, broker: b.id, full: untilFull(c, dir), onVolume: logsOnVolume(c, dir) }))));
            size.set(c.past, youngHistory());
            plots.forEach(plot => plot.setOfBroker(own));
            figures.hidden = !own;
            fill(figures, own && engine(own));
        },
    };
}
