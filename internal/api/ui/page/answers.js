// Tells what a file is that a server has sent, and what it lacks. The fields decide, in any order.
import { stored } from './json.js';

// isV3Export recognizes the answer to a range request, which has no kvs if it found no keys.
/** @param {any} json */
export const isV3Export = (json) => (Array.isArray(json?.kvs)
  ? !!json.header?.revision || hasOnly(json, 'header kvs count more prefix')
  : !!json?.header?.cluster_id && !json.kvs);

/** @param {object} json @param {string} names */
const hasOnly = (json, names) => Object.keys(json).every((name) => names.split(' ').includes(name));

// lower returns an object with its names in lower case, because `pando import` ignores their case.
/** @param {any} json */
export const lower = (json) => Object.fromEntries(Object.entries(json ?? {}).map(([name, value]) => [name.toLowerCase(), value]));

// nodeIn returns the node of an answer of the v2 API, also if it was saved by itself.
/** @param {any} json */
export function nodeIn(json) {
  const { action, node } = lower(json);
  const isAnswer = /^(get|set|create|update|delete|expire)$/i.test(stored(action)) && hasAny(node, 'key dir nodes');
  return isAnswer ? node : [node, json].find(isNode);
}

/** @param {unknown} json @param {string} names */
const hasAny = (json, names) => names.split(' ').some((name) => name in lower(json));

/** @param {unknown} json */
function isNode(json) {
  const { key, dir, nodes } = lower(json);
  if (key === undefined) return stored(dir) === 'true' && nodes !== undefined;
  return stored(key).startsWith('/') && hasAny(json, 'value value64 dir modifiedindex');
}

/** @type {(json: any) => boolean} */
function isError(json) {
  if (json.error?.message && hasOnly(json, 'error')) return isError(json.error);
  const [code, errorCode] = [json.code ?? json.grpc_code, json.errorCode].map((field) => Number(stored(field)));
  const bare = /^(Insufficient credentials$|Internal Server Error$|proxy: |etcdserver: )/;
  return !!(json.message ?? json.error) && (errorCode > 0 || (code > 0 && code <= 16 || bare.test(stored(json.message)))
    && hasOnly(json, 'error code message details grpc_code http_code http_status'));
}

// flatten lists a node of the v2 API and all nodes below it, parents first.
/** @type {(node: KeyNode) => KeyNode[]} */
export const flatten = (node) => [node, ...(Array.isArray(node?.nodes) ? node.nodes : []).flatMap(flatten)];

// checkAnswer throws if a file is an answer that must not be imported. It returns a note if keys are
// missing from it, and otherwise ''.
/** @param {any} json */
export function checkAnswer(json) {
  if (!json) return '';
  if (isError(json)) throw new Error('This file has an error of the server, no keys.');
  if (json.result?.header?.revision) throw new Error('This file has a part of a stream, no list of keys.');
  const entries = [json].flat(), v3 = isV3Export(json), top = nodeIn(json);
  if (entries.some((entry) => entry?.key && (entry.mod_revision ?? entry.create_revision))) {
    throw new Error('These keys were cut out of an answer of the v3 API. Import the whole answer.');
  }
  /** @type {any[]} */
  const nodes = v3 ? json.kvs ?? [] : (top ? [top] : entries.filter((e) => e?.modifiedIndex)).flatMap(flatten);
  const keys = nodes.filter((node) => !node?.dir);
  if (keys.length && json.prefix === undefined && keys.every((key) => (key?.value ?? key?.value64) === undefined)) {
    throw new Error('No key in this file has a value, as after values=false or --keys-only.');
  }
  if (v3 && !nodes.length && json.count > 0) throw new Error('This file has only the number of keys.');
  const partial = v3 ? json.more || json.count > nodes.length
    : nodes.some((node) => node?.next || node?.partial || node?.count > 0);
  return partial ? 'This file has only a part of the keys that the server had. ' : '';
}
