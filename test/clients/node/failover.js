// Makes one request through node-etcd, which knows all members and chooses by chance:
//
//     node failover.js write|read|watch KEY INDEX CA-FILE URL...
'use strict';

const fs = require('fs');
// @ts-expect-error node-etcd has no type declarations
const Etcd = require('node-etcd');

const [operation, key, index, caFile, ...urls] = process.argv.slice(2);
const client = new Etcd(urls, { ca: fs.readFileSync(caFile) });

/**
 * @param {Error | null} err
 * @param {{node: {value: string}}} body
 */
function print(err, body) {
  if (err) throw err;
  console.log(body.node.value);
}

if (operation === 'write') client.set(key, 'v', print);
else if (operation === 'read') client.get(key, print);
else client.watchIndex(key, Number(index), print);
