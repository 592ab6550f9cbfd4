// One walk. Each round is some steps on a bad line, after which the line heals and the page must settle.
const { Clock, Dice } = require('./clock.js');
const { Laws } = require('./laws.js');
const { Line } = require('./line.js');
const { Member, rights } = require('./member.js');
const { mayRead, select, shown, textOf, type } = require('./screen.js');
const { differences } = require('./settled.js');

// paths are below each directory at the top. /m is a key at some times, and a directory at others.
// /_x is hidden in v2.
const paths = ['/x', '/y', '/d/x', '/d/y', '/d/e/x', '/m', '/m/x', '/_x'];
const rounds = 12;

class Walker {
  /** @type {string[]} */ history = [];
  clock = new Clock();
  laws = new Laws();
  down = false;
  visits = 0; // that the browser's Back can take back
  declined = false; // the page has asked for a sign-in in vain, so it need not be current
  previous = ''; // address

  /** @param {number} seed @param {string} test the URL that stops and starts the member */
  constructor(seed, test) {
    /** @param {string} order */
    this.control = (order) => this.line.send(`${test}/${order}`, { mode: 'no-cors', cache: 'no-store' });
    this.texts = 1000 * seed; // the page also shows events of earlier walks
    this.dice = new Dice(seed);
    this.line = new Line(this.clock, new Dice(-seed), this.laws, (text) => this.log(text));
    this.member = new Member(this.line.send);
    globalThis.alert = (text) => {
      this.log('alert ' + text);
      this.laws.owesReport = false;
    };
    addEventListener('error', ({ error }) => this.laws.demand(false, error.stack));
    addEventListener('unhandledrejection', ({ reason }) => this.laws.demand(false, reason.stack));
    addEventListener('hashchange', ({ oldURL }) => { this.previous = new URL(oldURL).hash; });
  }

  /** @param {string} text */
  log(text) {
    this.history.push(`${this.clock.now} ${text}`);
  }

  // run loads the page's modules first, because the line does not carry them.
  /** @param {string[]} modules */
  async run(modules) {
    await new Promise((resolve) => { addEventListener('load', resolve); });
    document.documentElement.hidden = true; // which spares the layout
    await Promise.allSettled(modules.map((name) => import(`${location.origin}/ui/${name}`)));
    await this.member.signIn();
    await Promise.all(['v2', 'v3'].flatMap((api) => rights.root.read.map(async (dir) => {
      await this.member.remove(api, '/' + dir);
      for (const path of paths.slice(0, 3)) await this.member.put(api, '/' + dir + path);
    })));
    await this.go(this.dice.pick(['v2', 'v3']), '/b/');
    await this.settle();
    for (let round = 0; round < rounds && !this.laws.fault; round++) {
      this.line.bad = true;
      for (let steps = 2 + this.dice.below(16); steps && !this.laws.fault; steps--) await this.step();
      await this.settle();
    }
    for (const draft of this.laws.drafts) if (!this.laws.fault) await this.returnTo(draft);
    return { fault: this.laws.fault, story: [...this.history.slice(-80), document.body.textContent].join('\n'), writes: this.laws.writes };
  }

  /** @param {number} ms */
  async wait(ms) {
    await this.clock.advance(ms);
    // A dialog opens and closes with a frame, and no user is faster.
    while (select('dialog:not([open])').length) await this.clock.advance(5);
    this.laws.check();
  }

  async step() {
    const { dialog } = shown();
    const copying = /^Write/.test(textOf('dialog[open] .primary[aria-disabled=true]'));
    if (!this.dice.below(copying ? 2 : 15)) await this.back(copying);
    else if (dialog) this.answer(dialog);
    else await this.dice.pick([this.move, this.move, this.edit, this.edit, this.press, this.press, this.press]).call(this);
    await this.wait(this.dice.pick([40, 40, 150, 500]));
    if (!this.dice.below(5)) await this.clickAgain();
    if (this.down || this.dice.below(3)) return;
    await this.disturb();
    await this.wait(this.dice.pick([0, 40, 500]));
  }

  // back presses the browser's Back, but stays within this walk.
  /** @param {boolean} copying */
  async back(copying) {
    if (this.visits <= 0) return;
    this.log('back');
    const { key, api } = shown();
    this.visits--;
    await new Promise((resolve) => {
      addEventListener('popstate', resolve, { once: true });
      history.back();
    });
    await this.clock.idle();
    if (copying && (shown().key !== key || shown().api !== api)) this.laws.owesReport = true;
  }

  // clickAgain is the second half of a double click, on the button that has appeared meanwhile. It allows no write.
  async clickAgain() {
    const [action] = select('.primary', shown().dialog);
    this.log('click again on ' + action?.textContent);
    action?.dispatchEvent(new MouseEvent('click', { detail: 2, bubbles: true, cancelable: true }));
    await this.wait(0);
  }

  somePath(among = paths) {
    const { user, key } = shown();
    const dir = key[1] && this.dice.below(4) ? key[1] : this.dice.pick((rights[user] ?? rights.bob).read);
    return '/' + dir + this.dice.pick(among);
  }

  /** @param {string} api @param {string} path */
  go(api, path) {
    return this.visit(api === 'v2' ? '#' + path : '#v3=' + path.replace(/\/$/, '/*'));
  }

  /** @param {string} hash */
  async visit(hash) {
    this.log('go to ' + hash);
    const from = location.hash;
    location.hash = hash;
    if (from && location.hash !== from) this.visits++;
    await this.wait(0);
  }

  /** @param {HTMLElement} [element] */
  click(element) {
    this.log('click ' + element?.textContent);
    element?.click();
  }

  move() {
    const { api } = shown();
    const roll = this.dice.below(17);
    if (roll === 16) return this.click(select('.tools input')[0]);
    if (roll < 5) return this.click(this.dice.pick(select('[role=treeitem], .listing a')));
    if (roll < 9) return this.go(api, this.somePath());
    if (roll < 11) return this.go(api, this.somePath(['/', '/d/']));
    if (roll < 14) return this.visit(this.previous);
    if (roll < 15) return this.go(api === 'v2' ? 'v3' : 'v2', '/b/x');
    return this.visit((api === 'v2' ? '#' : '#v3-') + this.dice.pick(['access', 'search=x']));
  }

  /** @param {string} key */
  newText(key) {
    const text = `<${key[1]}-${shown().user}-${++this.texts}>`;
    this.log(`type ${text} for ${key}`);
    return text;
  }

  edit() {
    const { editor, key } = shown();
    if (!editor || editor.readOnly) return this.move();
    type(editor, this.newText(key));
    this.laws.typed(key, editor.value);
  }

  press() {
    const { key, editor, user } = shown();
    const wanted = /^(Save|Discard|Take theirs|Rename|Set TTL|Remove|Copy|Undo|New key|Create it)/;
    const buttons = select('button:enabled').filter((button) => user && wanted.test(button.textContent));
    const isFrequent = (/** @type {Element} */ button) => /Save|Remove/.test(button.textContent);
    const button = this.dice.pick([...buttons, ...buttons.filter(isFrequent), ...select('#user')]);
    if (/^Save/.test(button?.textContent)) this.laws.allow({ keys: [key], value: editor?.value });
    if (/^(Discard|Take)/.test(button?.textContent)) this.laws.typed(key);
    this.click(button);
  }

  cancel() {
    const { dialog, title } = shown();
    if (title === 'New key') this.laws.typed('');
    if (title === 'Sign in' && textOf('h2 + p', dialog)) this.declined = true;
    if (dialog) this.click(select('.buttons [type=button]', dialog)[0]);
  }

  /** @param {HTMLElement} dialog */
  answer(dialog) {
    const { title, user } = shown();
    const [action] = select('.primary', dialog);
    if (!action || action.ariaDisabled === 'true') return this.dice.below(2) ? this.cancel() : this.click(action);
    if (!this.dice.below(textOf('[role=alert]', dialog) ? 2 : 10)) return this.cancel();
    if (title === 'Sign in') return this.signIn(this.dice.pick([user || 'root', 'root', 'ann', 'bob']), this.dice.below(8) ? 'r' : 'wrong');
    const order = this.fill(dialog);
    if (!order) return;
    this.laws.allow(order);
    this.click(action);
  }

  // fill types into a dialog. If the dialog is ready, it returns what the page may write.
  /** @param {HTMLElement} dialog @returns {import('./laws.js').Order | undefined} */
  fill(dialog) {
    const { title, key } = shown();
    const [first, value, ttl] = select('input, textarea', dialog);
    const beside = key.slice(0, 2) + this.dice.pick(paths);
    switch (title.split(' ')[0]) {
      case 'New':
        if (value.value) return { keys: [first.value], value: value.value };
        type(first, this.somePath([...paths, '/n', '/d/n']));
        type(value, this.newText(first.value));
        type(ttl, this.dice.pick(['', '9000']));
        this.laws.typed('', value.value);
        return undefined;
      case 'Rename':
        type(first, beside);
        return { keys: [key, beside] };
      case 'TTL':
        type(first, this.dice.pick(['', '9000']));
        return { keys: [key] };
      case 'Copy':
        type(first, key.slice(0, 2) + '/m');
        if (key.length < 2) return undefined;
        return { keys: /^Write/.test(textOf('.primary', dialog)) ? [first.value] : [], below: true };
      case 'Undo':
        return { keys: [textOf('[aria-label=Removal] bdi')], below: true };
      default:
        type(first, textOf('strong', dialog).split(' ')[0]);
        this.laws.typed(key); // a removal takes the draft with it
        return { keys: [key] };
    }
  }

  /** @param {string} user */
  signIn(user, password = 'r') {
    const [name, secret, action] = select('input, .primary', shown().dialog);
    this.log(`sign in as ${user}:${password}`);
    type(name, user);
    type(secret, password);
    this.declined &&= this.line.bad;
    action.click();
  }

  // disturb is what others do, most often to what is shown.
  async disturb() {
    const { api, user, key } = shown();
    const roll = this.dice.below(80);
    const target = /[xym]$/.test(key) && this.dice.below(2) ? key : this.somePath();
    const dir = target.replace(/\/[^/]*$/, '');
    /** @type {[number, string, () => unknown][]} */
    const events = [
      [2, 'the member stops', () => this.control('stop').then(() => { this.down = true; })],
      [5, 'the watch breaks', () => this.line.cutWatch()],
      [13, 'a token ends', () => this.endToken(user || 'bob')],
      [17, 'remove ' + dir, () => this.member.remove(api, dir)],
      [32, 'remove ' + target, () => this.member.remove(api, target)],
    ];
    const [, text, happen] = events.find(([limit]) => roll < limit) ?? [0, 'put ' + target, () => this.member.put(api, target)];
    this.log(text);
    await happen();
  }

  /** @param {string} name */
  async endToken(name) {
    await this.member.v3('auth/user/changepw', { name, password: 'r' });
    await this.member.signIn();
    this.line.cutWatch();
  }

  // restart may give the member an empty disk. The new cluster has the same ID, and may reach the old index.
  async restart() {
    const empty = this.dice.below(2);
    this.log(empty ? 'the member starts on an empty disk' : 'the member starts');
    await this.control(empty ? 'empty' : 'start');
    if (empty) await this.member.setUp();
    await this.member.signIn();
    for (let writes = empty * this.dice.pick([0, 2, 40]); writes; writes--) await this.member.put(shown().api, this.somePath());
    this.down = false;
  }

  // settle gives up only after half a minute of the page's time and five real seconds,
  // because the clock cannot wait for the events of a watch.
  async settle() {
    this.log('the line heals');
    this.line.bad = false;
    if (this.down) await this.restart();
    const [end, realEnd] = [this.clock.now + 30000, Date.now() + 5000];
    for (let pause = 200; !this.laws.fault; pause = Math.min(2 * pause, 2000)) {
      await this.wait(pause);
      while (this.line.underWay) await this.wait(50);
      const keys = await this.member.keys(shown().api);
      await this.wait(0);
      const [difference] = this.staySignedIn() ? differences(keys, !!this.laws.draftOf(shown().key)) : ['it asks for a sign-in'];
      if (!difference) return this.laws.demand(!this.laws.owesReport, 'a copy was cut short without a word');
      this.laws.demand(this.clock.now < end || Date.now() < realEnd, 'settled page: ' + difference);
    }
  }

  // staySignedIn takes the next step of a sign-in, or reports that none is needed.
  staySignedIn() {
    const { user, key, title, dialog } = shown();
    if (user && !mayRead(user, key)) return true;
    if (title === 'Sign in') this.signIn(user || this.dice.pick(['root', 'ann', 'bob']));
    else if (user && !this.declined) return true;
    else if (dialog) this.cancel();
    else this.click(select('#user')[0]);
    return false;
  }

  /** @param {import('./laws.js').Draft} draft */
  async returnTo({ api, user, key }) {
    await this.go(api, '/b/');
    await this.settle();
    while (shown().user !== user && !this.laws.fault) {
      if (shown().title === 'Sign in') this.signIn(user);
      else if (shown().dialog) this.cancel();
      else this.click(select('#user')[0]);
      await this.wait(200);
    }
    await this.go(api, key || '/b/');
    await this.settle();
  }
}

module.exports = { paths, rounds, Walker };
