// A tree as a small company might have it: Patroni, a confd application, a queue, sessions and Traefik.
const { createHash } = require('node:crypto');
const { ask3, put, put3 } = require('./page.js');

/** @param {number} connections */
const patroni = (connections, ttl = 30) => JSON.stringify({
  ttl, loop_wait: 10, retry_timeout: 10, maximum_lag_on_failover: 1048576,
  postgresql: {
    use_pg_rewind: true, use_slots: true,
    parameters: { wal_level: 'replica', hot_standby: 'on', max_connections: connections, shared_buffers: '4GB', max_wal_senders: 10 },
  },
});

const myapp = {
  'database/pool': '20',
  'database/url': 'postgres://db.example.com:5432/shop',
  'database/user': 'shop',
  features: '{"new_checkout":true,"gift_cards":false}',
  limits: 'requests = 100\nclients = 20',
  log_level: 'info',
  'upstream/app1': '10.0.1.10:8080',
  'upstream/app2': '10.0.1.11:8080',
};

const traefik = {
  'routers/api/rule': 'Host(`shop.example.com`) && PathPrefix(`/api`)',
  'routers/api/service': 'api',
  'routers/web/entrypoints/0': 'websecure',
  'routers/web/rule': 'Host(`shop.example.com`)',
  'routers/web/service': 'web',
};

// times calls write with each number below count, a multiple of 50.
/** @param {number} count @param {(i: number) => Promise<unknown>} write */
async function times(count, write) {
  for (let first = 0; first < count; first += 50) await Promise.all(Array.from({ length: 50 }, (_, i) => write(first + i)));
}

// plant writes the sessions last, so that the server remembers no other event.
/** @param {string} url @param {number} sessions */
async function plant(url, sessions) {
  for (const [name, value] of Object.entries(myapp)) await put(url, '/myapp/' + name, { value });
  for (const value of [patroni(100), patroni(200)]) await put(url, '/service/shop/config', { value });
  await put(url, '/service/shop/initialize', { value: '7312045981127340562' });
  await put(url, '/service/shop/status', { value: '{"optime":83886408}' });
  await put(url, '/service/shop/leader', { value: 'pg1', ttl: '600' });
  for (const n of [1, 2, 3]) {
    const member = { role: n === 1 ? 'primary' : 'replica', state: 'running', conn_url: `postgres://10.0.2.${n}:5432/postgres` };
    await put(url, '/service/shop/members/pg' + n, { value: JSON.stringify(member), ttl: '600' });
    await fetch(url + '/v2/keys/queue', { method: 'POST', body: new URLSearchParams({ value: `{"invoice":${4710 + n}}` }) });
  }
  for (const [name, value] of Object.entries(traefik)) await put3(url, '/traefik/http/' + name, value);
  const { ID } = await ask3(url, 'lease/grant', { TTL: 600 });
  for (const n of [0, 1]) await put3(url, `/traefik/http/services/web/servers/${n}/url`, `http://10.0.3.2${n}:8080`, ID);
  await times(sessions, (i) => put(url, '/sessions/' + createHash('sha1').update(String(i)).digest('hex').slice(0, 16),
    { value: `{"user":${1000 + i},"cart":${i % 4}}`, ttl: String(1800 + i) }));
}

module.exports = { myapp, patroni, plant, times };
