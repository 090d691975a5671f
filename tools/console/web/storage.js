// Disks of all brokers, and the storage engine of the one that the console runs in.
import { api, session, unlessRefused } from './api.js';
import { badge, card, fill, h, notice, tiles } from './dom.js';
import { byteRate, bytes, count, least, millis, nanos, short, sum } from './format.js';
import { Plot, bar, reach, reachChoice, youngHistory } from './plot.js';
import { Table, figure, words } from './table.js';

/** ms until a directory's volume is full, if it takes its share of what the cluster grew by in the time shown. null: it does not grow,
 * or was watched for less than five minutes.
 * @param {Cluster} c @param {Dir} dir @returns {Count} */
export function untilFull({ past, size }, dir) {
    const first = past.grown.findIndex(n => n !== null), seen = past.grown.flatMap(n => n ?? []);
    const watched = (past.grown.length - 1 - first) * past.step * 1000;
    if (first < 0 || watched < 300000 || !least(size) || dir.usable === null || dir.size === null) return null;
    const grown = (seen[seen.length - 1] - seen[0]) * dir.size / least(size);
    return grown > 0 ? dir.usable / grown * watched : null;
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

/** @param {Dir} dir */
function usage({ error, size, total, usable }) {
    if (error) return badge('bad', 'offline');
    return size !== null && total !== null && usable !== null && bar([{ title: 'Logs', value: size, colour: 0 },
        { title: 'Other files', value: Math.max(0, total - usable - size), colour: 6 }], total);
}

/** @returns {Page} */
export function storagePage() {
    /** @type {Table<Dir & {broker: number, full: Count}>} */
    const dirs = new Table([
        words('Broker', d => `${d.broker}`), words('Directory', d => d.path), { title: 'Volume', show: usage, style: 'wide' },
        figure('Log size', d => d.size, bytes), figure('Free', d => d.usable, bytes), figure('Capacity', d => d.total, bytes),
        figure('Full in', d => d.full, millis),
    ], { empty: 'Log directories require the Describe permission on the cluster.' });
    const legend = h('div', 'row end', h('span', 'legend c0', 'Logs'), h('span', 'legend c6', 'Other files'));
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
            dirs.set(c.brokers.flatMap(b => b.dirs.map(dir => ({ ...dir, broker: b.id, full: untilFull(c, dir) }))));
            size.set(c.past, youngHistory());
            plots.forEach(plot => plot.setOfBroker(own));
            figures.hidden = !own;
            fill(figures, own && engine(own));
        },
    };
}
