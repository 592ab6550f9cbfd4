// Tells what a file is that a server has sent, and what it lacks. The fields decide, in any order.

// isV3Export recognizes the answer to a range request, which has no kvs if it found no keys.
/** @param {any} json */
export const isV3Export = (json) => (Array.isArray(json?.kvs)
  ? !!json.header?.revision || hasOnly(json, 'header kvs count more prefix')
  : !!json?.header?.cluster_id && !json.kvs);

/** @param {object} json @param {string} names */
const hasOnly = (json, names) => Object.keys(json).every((name) => names.split(' ').includes(name));

// nodeIn returns the node of an answer of the v2 API, also if it was saved by itself.
/** @param {any} json */
export function nodeIn(json) {
  const node = json.node ?? json;
  const listed = node.key && node.modifiedIndex || node.dir === true && Array.isArray(node.nodes);
  return listed || json.node && json.action ? node : undefined;
}

/** @type {(json: any) => boolean} */
function isError(json) {
  if (json.error?.message && hasOnly(json, 'error')) return isError(json.error);
  const code = json.code ?? json.grpc_code;
  const bare = /^(Insufficient credentials$|Internal Server Error$|proxy: |etcdserver: )/;
  return !!(json.message ?? json.error) && (json.errorCode > 0 || (code > 0 && code <= 16 || bare.test(json.message))
    && hasOnly(json, 'error code message details grpc_code http_code http_status'));
}

/** @type {(node: any) => any[]} */
const withAllBelow = (node) => [node, ...(node.nodes ?? []).flatMap(withAllBelow)];

// checkAnswer throws if a file is an answer that must not be imported. It returns a note if keys are
// missing from it, and otherwise ''.
/** @param {any} json */
export function checkAnswer(json) {
  if (!json || typeof json !== 'object') return '';
  if (isError(json)) throw new Error('This file has an error of the server, no keys.');
  if (json.result?.header?.revision) throw new Error('This file has a part of a stream, no list of keys.');
  const entries = [json].flat(), v3 = isV3Export(json), top = nodeIn(json);
  if (entries.some((entry) => entry?.key && (entry.mod_revision ?? entry.create_revision))) {
    throw new Error('These keys were cut out of an answer of the v3 API. Import the whole answer.');
  }
  /** @type {any[]} */
  const nodes = v3 ? json.kvs ?? [] : (top ? [top] : entries.filter((e) => e?.modifiedIndex)).flatMap(withAllBelow);
  const keys = nodes.filter((node) => !node.dir);
  if (keys.length && json.prefix === undefined && keys.every((key) => (key.value ?? key.value64) === undefined)) {
    throw new Error('No key in this file has a value, as after values=false or --keys-only.');
  }
  if (v3 && !nodes.length && json.count > 0) throw new Error('This file has only the number of keys.');
  const partial = v3 ? json.more || json.count > nodes.length
    : nodes.some((node) => node.next || node.partial || node.count > 0);
  return partial ? 'This file has only a part of the keys that the server had. ' : '';
}
