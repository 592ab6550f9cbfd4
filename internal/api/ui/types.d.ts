// The types that the page's JSDoc comments name.

/** A key or directory as the v2 API sends it. v3/api.js gives v3's keys the same form. */
interface KeyNode {
  key: string;
  dir?: boolean;
  nodes?: KeyNode[];
  value?: string;
  value64?: string;
  key64?: string;
  modifiedIndex: number;
  createdIndex?: number;
  expiration?: string;
  ttl?: number;
  lease?: string;
}

/** A key with its value as bytes, and as text; null if the bytes are no text. */
type Decoded = KeyNode & { bytes: Uint8Array<ArrayBuffer>; text: string | null };

/** What happened to a key. */
interface Change {
  action: string;
  node: KeyNode;
  prevNode?: KeyNode;
  index?: number;
}

/** What a watch tells: a change, or only how far it has come. */
type Told = Change | { index: number; node?: undefined; action?: undefined };

/** A key or directory in the tree. It has seen the events up to revision. */
type Entry = Partial<KeyNode> & { key: string; root?: boolean; count?: number; revision?: number };

/**
 * An entry with a part of its value, which begins at offset. It has no excerpt if the value is not
 * text, and no size if the value was not read. askedAt is when its lease was looked up.
 */
type Brief = Entry & { size?: number; excerpt?: string; offset?: number; askedAt?: number };

/** A page of a directory. next is where the following one begins, "" after the last. */
interface Contents { nodes: Brief[]; next: string }

/** How many keys a directory has below it. */
interface Counted { keys: number; revision?: number; lacksHidden?: boolean }

/** What the page has removed, and at which index. Only a directory has keys. No undo brings back what expires. */
interface Removal { name: string; index: number; keys?: number; expires?: boolean }

/** A directory as far as it was loaded, from index on. A fixed one lists the roots, not what the server has. */
interface Dir { nodes: Entry[]; next: string; open: boolean; fixed?: boolean; index?: number }

/** A line of the tree: an entry, or the place where the directory named by more goes on. */
type Row = { level: number; position?: number; size?: number; open?: boolean; count?: number } & (
  { node: Entry; more?: undefined } | { more: string; node?: undefined });

type Tree = import('./page/tree.js').Tree;
type Editing = ReturnType<typeof import('./page/editing.js').editingOf>;

/** How an API spells the names of its keys. */
type Names = Omit<typeof import('./page/names.js'), 'home' | 'access' | 'top' | 'encode' | 'unescape' | 'hasDots'>
  & { home: string; access: string; top: string };

type Rename = (name: string) => string;

/** What an address shows. */
interface Place { key?: string; search?: string; values?: boolean; cluster?: boolean; access?: boolean }

/** An error, with the fields of an ApiError if the server has refused. unknown: see written in api.js. */
type Failure = Error & { status?: number; code?: number; denied?: boolean; refused?: boolean; stranger?: boolean; unknown?: boolean };

/** What useCurrent in live.js keeps current. Without concerns, no event causes a read. */
interface Source<T> {
  read(signal: AbortSignal, last?: T): Promise<T>;
  concerns?(event: Change, answer?: T): boolean; // it gets no answer during a read
  pause?(answer: T): number; // ms until the next read, for changes that have no event
  retry?: number; // ms until the next read after a failure
  denied?(error: Failure): void;
}
interface Current<T> { answer?: T; error?: Failure }

/** The dialog "New key" of one user. missing is a key to propose, and fields are what was typed. */
interface NewDraft { api: Api; user: string; dir: boolean; within: string; missing?: string; fields: Fields }

/** A write is not sent once this signal has ended. It is null for a write that no dialog can cancel. */
type Wanted = AbortSignal | null;
type TTL = number | string | undefined;
type Conditions = { prevIndex?: number; prevExist?: boolean };
type Query = Record<string, string | number | boolean | undefined>;

/** The keys that a permission covers: one key, all with that prefix, or in v3 all up to end. */
interface Grant { key: string; prefix?: boolean; end?: string }

interface Role { name: string; read: Grant[]; write: Grant[]; guest?: boolean }

/**
 * A place where the tree begins. A stem is the /web of v2's pattern /web*. It may be a key or a
 * directory, and is shown only while it exists.
 */
interface Root { key: string; kind: 'dir' | 'stem' | 'key' }

/** A user's credentials: token for the v3 API, and basic for all other routes. */
interface Login { name: string; basic: string; token: string; paths?: string }

/** Who uses an API, and which requests are worth sending. */
interface Session {
  known: boolean; // the other fields are valid
  login: Login;
  user: string; // by password or by certificate
  roles: Role[]; // none while the API has no passwords
  grants: Grant[]; // for reading
  roots: Root[];
  note: string; // says what the tree lacks
  restricted: boolean; // this API has passwords, and the user is not its root
  manages: boolean; // the user may be allowed the history, the warnings and the list of shares
  barred: boolean; // the user may read all but the shared directories, whose names are secret
  typed: boolean; // a gateway hides the rights, so the user types the roots
}

/** How an API tells of users and roles; page/access/v2.js describes the functions. */
interface Access {
  caller(login: Login): Promise<{ enabled: boolean; user: string; roles: Role[] }>;
  guest(): Promise<Role | undefined>;
  rootFor(grant: Grant): Root | null;
}

/** What the views ask of an API. Both APIs are checked against it in app.js. */
interface Api {
  version: string;
  word: string;
  newKeyHelp: string;
  session: Session;
  names: Names;
  Tree: new (roots: Root[], changed: () => void) => Tree;
  loginOf(name: string, password: string): Promise<Login>;
  look(key: string): Promise<{ dir?: boolean; size?: number; expiration?: string; modifiedIndex?: number; at?: string }>;
  read(key: string): Promise<Decoded>;
  decode(node: KeyNode): Decoded;
  suggest(text: string): Promise<string[]>;
  find(dir: string, text: string, options: { most: number; values?: boolean; hidden?: boolean }): AsyncGenerator<Brief[]>;
  contents(dir: string, options: { from: string; limit: number; hidden?: boolean; known: Brief[] }): Promise<Contents>;
  count(dir: string): Promise<Counted>;
  watch(options: {
    tree: Pick<Tree, 'index' | 'roots'>; hiddenKey?: string; signal: AbortSignal; begun(cluster: string, index: number): void;
    asksProgress?: boolean; // v3 only
  }): AsyncGenerator<Told>;
  write(key: string, value: string | Uint8Array<ArrayBuffer>, conditions: Conditions, ttl: TTL, signal: Wanted): Promise<KeyNode>;
  setTTL(node: Decoded, ttl: string, signal: Wanted): Promise<KeyNode>;
  rename(node: Decoded, to: string, signal: Wanted): Promise<void>;
  remove(node: Entry, signal: Wanted): Promise<number>;
  removeAll(dir: string, counted: Counted, signal: Wanted): Promise<{ keys: number; index: number } | null>;
  shares(): Promise<string[]>;
  request(url: string, options?: RequestInit): Promise<Response>; // for Pando's own routes
  loadAccess(): Promise<Access>;
  loadBulk(): Promise<Bulk>;
  loadUndo(): Promise<Undo>;
  makeDir?(key: string, ttl: TTL, signal: Wanted): Promise<KeyNode>; // v2 only
  remembered?(key: string, dir: boolean, signal: AbortSignal, reach?: number): Promise<Change[]>; // v2 only
  expiryOf?(key: string, dir: boolean): Promise<{ expiration?: string; above?: boolean }>; // v2 only
  Lease?: Function; // v3 only
}

/** What a copy or an import writes. Named has a name below its source, Item the key to write. */
interface Content { dir?: boolean; bytes?: Uint8Array<ArrayBuffer>; ttl?: number; lease?: string }
type Named = Content & { name: string };
type Item = Content & { key: string; expires?: boolean }; // expires: its source does, and the key will not
type Write = Item & { prevIndex: number; replaces?: KeyNode; effect?: string }; // effect: on the life of the key, in words
type Items = { items: Item[]; note: string };
type Plan = { changes: Write[]; note: string };

/** How an API reads and writes whole directories; page/bulk.js describes the functions. */
interface Bulk {
  exportOf(dir: string): Promise<{ blob: Blob; note: string }>;
  directory(key: string): string;
  fromDirectory(from: string, to: string): Promise<Items>;
  fromFile(json: any, to: string): Items;
  existing(dir: string, items: Item[]): Promise<(KeyNode & Content)[]>;
  writeAll(changes: Write[], signal: AbortSignal): AsyncGenerator<{ written?: number; stale?: string }, void, void>;
}

/**
 * What an undo is about. key has one character for each byte. In v2 it is a key or a directory; in
 * v3 a key, or with prefix all keys that begin with it. also has the other keys of a transaction.
 * unlisted says why those keys are not known.
 */
interface Scope { key: string; prefix?: boolean; also?: Scope[]; unlisted?: Error }

/** Keys at one index or revision. expires reports whether a key has a TTL or a lease. */
interface Snapshot {
  index: number;
  nodes: KeyNode[];
  shares: string[];
  lacksHidden?: boolean;
  blockedBy?: string; // a v2 key with a value, where the scope needs a directory above it
  expires(key: string): boolean;
}

/** A scope before a change, and now. */
interface States { then: Snapshot; now: Snapshot }

/** One write of an undo. It creates a key that only then has, and removes one that only now has. */
interface Step { key: string; then?: KeyNode; now?: KeyNode }

/**
 * What has become of a step. It is stale if its key has changed since the preview. It is kept if the undo
 * has left it out, because a key that may replace its key could not be written.
 */
interface Fate { step: Step; fate: 'done' | 'stale' | 'refused' | 'kept'; refusal?: Failure }

/** How an API reads the past and puts it back; page/undo/v2.js describes the functions. */
interface Undo {
  read(scope: Scope, index: number, signal: AbortSignal): Promise<States>;
  keyAt(key: string, index: number, signal: AbortSignal): Promise<KeyNode | null>;
  changedAt(scope: Scope, index: number, signal: AbortSignal): Promise<{ keys: string[]; unlisted?: Error }>;
  emptiedBy?(api: Api, steps: Step[], index: number, signal: AbortSignal): Promise<Step[]>; // v2 only
  exists(scope: Scope, index: number, signal: AbortSignal): Promise<boolean>;
  write(steps: Step[], signal: Wanted): AsyncGenerator<Fate[]>;
}

/** A line of the history; internal/monitoring/audit/line.go has its fields. */
interface Line {
  time: string;
  api: string;
  action: string;
  key: string;
  index: number;
  user: string;
  address: string;
  member: string;
  request?: string;
  recursive?: boolean;
  rangeEnd?: string;
  count?: number;
  detail?: string;
  forwardedFor?: string;
  unknownClient?: boolean;
  truncated?: boolean;
  key64?: string;
  rangeEnd64?: string;
}

/** What an answer about all members lacks. */
interface Gap { member?: string; message: string }

/** What a client has asked for lately. */
interface Load {
  address: string;
  user: string;
  api: string;
  forwardedFor?: string;
  requests: number;
  bytes: number;
  watches: number;
}

/** A key in the JSON of the v3 API: bytes are base64, and numbers are text. */
interface KeyValue {
  key: string;
  value?: string;
  mod_revision: string;
  create_revision: string;
  version: string;
  lease?: string;
}

interface RangeAnswer { header: { revision: string }; kvs?: KeyValue[]; count?: string; more?: boolean }

/** /ui/cluster.json; internal/cluster/status/overview describes the fields. */
interface Overview {
  self: string;
  leader: string;
  members: Member[];
  v2: boolean;
  v3: boolean;
  shares: number;
  raised?: string[];
  passwords?: boolean;
  problems?: Problem[];
  notes?: Problem[];
  quorum: string;
  offsite?: { ageSeconds: number | null; late: boolean };
}

// Warning is an entry of the timeline: one message of a member's log, with its repetitions.
interface Warning {
  member: string;
  level: 'info' | 'warn' | 'error';
  message: string;
  details?: string;
  first: string;
  last: string;
  count: number;
  clients?: boolean;
  routine?: boolean;
}

interface Backup { everySeconds: number; ageSeconds: number | null; failing: boolean }

interface Member {
  id: string;
  name: string;
  clientURLs: string[] | null;
  peerURLs: string[];
  connected: boolean;
  learner: boolean;
  replica?: boolean;
  differs?: string;
  site?: string;
  avoidsLeadership?: boolean;
  role: string;
  health: string;
  troubled: boolean;
  behind: number;
  replicationSeconds: number;
  backupLate: boolean;
  status: {
    version: string;
    applied: number;
    uptimeSeconds?: number;
    syncSeconds: number;
    diskFree: number;
    diskFull: boolean;
    v3Full: boolean;
    v3Bytes: number;
    v3Quota: number;
    v2Bytes: number;
    v2Quota: number;
    quarantined: boolean;
    backup?: Backup;
  } | null;
}

/** /metrics at one time: name{labels} → value. */
type Metrics = Map<string, number>;
interface Sample { at: number; metrics: Metrics }

/** What the page knows of the cluster. lost: its own member does not answer. holder is the name in the browser's certificate. */
interface Cluster { now: Overview | null; looks: Sample[]; lost: boolean; holder?: string }

/** page is the place in the manual that helps, and from the page of the member that serves it. */
interface Problem { text: string; help: string; page: string; from?: string }

/** What app.js gives keys.js. v3 is the setting "pando-v3" of index.html. */
interface KeysProps {
  api: Api;
  other: DetailProps['other'];
  at: Place;
  cluster: Cluster;
  looked: State<Cluster>[1];
  canWrite: boolean;
  v3: string;
  begun(empty: boolean): void;
  signedIn(next: Session): void;
  signOut?(): void; // only while a password is kept, for either API
}

/** What keys.js gives the views of a key or directory. */
interface DetailProps {
  api: Api;
  other?(): Promise<Api>; // loads the other API, if it has keys
  name: string;
  tree: Tree; // a new tree has a new watch, so the views have to read again
  canWrite: boolean;
  denied(error: Failure): void;
  make(dir: boolean, within: string, missing?: string): void;
  goUp(): void;
  gone(removal: Removal | null): void;
}

/** What useOutcome in dialogs.js returns. */
type Kept<T> = [T | null, (outcome: T | null) => void];

type Targeted<T, E = Event> = E & { target: T };
type Fields = Record<string, string>;
