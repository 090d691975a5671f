// What the console's API answers, and what its modules share. For `tsc --checkJs`; no browser gets this file.

/** null: not known. */
type Count = number | null;
/** A sum of which parts may be unknown. */
type Sum = Count | { atLeast: number };
type Child = Node | string | number | null | undefined | false | Child[];
type Tone = 'good' | 'warn' | 'bad' | 'dim';
/** `refresh` runs at once, and then every few seconds while the page is seen. */
interface Page { title: string; actions?: Child; body: Child; refresh?: () => Promise<void>; }
interface Column<Row> { title: string; show: (row: Row) => Child; order?: (row: Row) => string | Sum; style?: string; }

type Past = { step: number } & Record<string, Count[]>;
interface Session {
    right: 'none' | 'read' | 'write'; user: string; inside: boolean; registry: boolean; token: boolean; password: boolean;
    /** Why this connection may not carry a password; empty if it may. */
    secured: boolean;
    insecure: string;
}
interface Topic {
    name: string; id: string; internal: boolean; partitions: number; replicas: number; offline: number; under: number; moving: number;
    groups: Sum; records: Sum; size: Sum; remote: Sum; written: Count; rate: Sum;
}
/** `offset` is null for a partition that is assigned and has none yet. */
interface Offset { topic: string; topicId: string; partition: number; offset: Count; begin: Count; end: Count; lag: Count; beyondEnd: boolean; }
interface Move { topic: string; partition: number; offset: Count; to: number; begin: number; end: number; }
interface Group {
    id: string; state: string; type: string; node: number; topics: Count; lag: Sum; beyondEnd: boolean;
    /** Partitions of its topics that have records, and in which it has no offset. */
    uncounted?: { partitions: number; records: Sum };
}
interface Dir { path: string; error: string | null; total: Count; usable: Count; size: Count; }
interface Broker {
    id: number; host: string; port: number; rack: string; leaders: number; replicas: number; behind: number;
    error: string | null; dirs: Dir[];
}
type Verdict = 'healthy' | 'degraded' | 'unknown' | 'unavailable';
/** `role`, `end` and `lag` are about the metadata log. */
interface ClusterNode {
    id: number; broker: boolean; state: 'up' | 'unknown' | 'behind' | 'slow' | 'silent' | 'fenced' | 'sick'; address: string | null;
    rack: string | null; version: string | null; role: string | null; end: Count; lag: Count; leaders: number; replicas: number;
    behind: number; demoted: boolean; cordoned: boolean; adding: number; removing: number;
}
interface Finding { level: Verdict | 'warning'; text: string; node: Count; trouble: string | null; }
interface Troubled { topic: string; internal: boolean; partition: number; leader: Count; replicas: number[]; inSync: number[]; troubles: string[]; }
interface Cluster {
    health: { verdict: Verdict; findings: Finding[]; nodes: ClusterNode[] };
    id: string; topics: number; partitions: number; offline: number; under: number; groups: Sum; lag: Sum; size: Sum;
    rate: Sum; busiest: Topic[]; behind: Group[]; brokers: Broker[]; missing: number[]; past: Past;
    /** Partitions whose offsets are not known. */
    unknown: number;
    groupsMissing: boolean;
    /** If the request has `troubled`. */
    troubled?: Troubled[]; unlisted?: number;
    waiting?: { count: number; topic: string; partition: number; broker: number };
}
/** `decoded`: as JSON, with `format`. `problem`: why not, or what it lacks. */
type Bytes = { size: number; base64: string; decoded?: Bytes; format?: string; problem?: string } | null;
interface Message {
    partition: number; offset: number; time: Count; key: Bytes; value: Bytes; headerCount: number; headers: { key: Bytes; value: Bytes }[];
    transaction?: 'aborted' | 'pending';
}
interface Query { topic: string; search: string; filter: string; committed: number; }
interface Stretch { partition: number; at: number; until: number; }
interface Metric { name: string; labels: string; about: string; value: Count; mean: Count; p50: Count; p99: Count; }
interface Slow {
    fetch: boolean; client: string; topic: string | null; partition: Count; follower: Count; time: number; took: number; bytes: number;
    node: number; request: string; correlation: Count; peer: Count; stages: { name: string; took: number }[];
}
interface ApiLatency { name: string; requests: number; mean: Count; p99: Count; }
/** `user` is null until it has authenticated. */
interface Connection {
    node: number; id: string; software: string; user: string | null; address: string; listener: string; produces: number; fetches: number;
    lookups: number; others: number; quiet: number; open: boolean; throttled: boolean; internal: boolean; refused: boolean;
}
interface Traffic {
    client: string | null; user: string | null; topic: string | null; bytesIn: number; bytesOut: number; requests: number;
    recordsPerBatch: Count;
}
/** `thread` and `disk` are in percent. `error`: why the broker did not report. */
interface Headroom {
    node: number; error: string | null; thread: Count; role: 'storage' | 'network' | 'both' | null; disk: Count;
    limit: 'throughput' | 'iops' | null; perSecond: Count; source: 'stated' | 'measured' | null;
}
/** A broker that did not report. */
interface Missing { node: number; error: string; }
interface Quota { entity: { entityType: string; entityName: string | null }[]; values: { key: string; value: number }[]; }
interface MirrorTopic { name: string; state: string; lag: Sum; lagMs: Count; problem: string | null; message: string; }
interface Mirror {
    /** The age of its last report if the next is overdue, else 0. */
    silence: number;
    name: string; source: string; running: boolean; sourceUp: boolean; groupsSaved: Count; error: string; topics: MirrorTopic[];
}
interface Reference { name: string; subject: string; version: number; }
interface Schema { version: number; id: number; type: string; schema: string; references: Reference[]; }
/** A line of a comparison. */
interface Change { sign: ' ' | '-' | '+'; text: string; }
interface Answers {
    session: Session;
    login: { session: string };
    logout: {};
    cluster: Cluster;
    topics: { topics: Topic[] };
    topic: { topic: Topic; groups: Group[]; groupsMissing: boolean; parts: { begin: Count; end: Count; size: Count; remote: Count }[] };
    groups: { groups: Group[]; groupsMissing: boolean };
    group: { group: Group; offsets: Offset[]; past?: Past };
    offsets: { id: string; offsets: Count[]; unavailable: number[] };
    export: { id: string; lines: string; saved: number; aborted: number; unread: number; next: number[] };
    records: { id: string; records: Message[]; scanned: number; bytes: number; unread: number; next: number[] };
    mirrors: { mirrors: Mirror[]; error?: string };
    reset: { moves: Move[] };
    produce: { partition: Count; offset: Count; warning?: string; plain?: string };
    subjects: { subjects: string[] };
    subject: { versions: number[]; compatibility: string | null };
    schema: Schema;
    'schema-check': { compatible: boolean; messages: string[] };
    'schema-save': { id: number; sameAs?: number };
    acl: {};
    user: {};
    call: { refused?: string; why?: string; answer: any };
    broker: { node: number; reactors: Count; past: Past; metrics: Metric[]; apis: ApiLatency[]; slow: Slow[] };
    headroom: { brokers: Headroom[] };
    slow: { slow: Slow[]; missing: Missing[] };
    clients: { node: Count; connections: Connection[]; unlisted: number; missing: Missing[] };
    traffic: { rows: Traffic[]; unlisted: number; missing: Missing[] };
}
