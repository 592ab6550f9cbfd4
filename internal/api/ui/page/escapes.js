// Clients choose the names of keys and users. Here they are written so that they cannot pass for
// something else. Bytes are a string with one character for each, as in v3/names.js.

// In a v2 name that is not UTF-8, each byte from 0x80 on is the character rawByte + byte. Those are
// halves of surrogate pairs, which no text has.
const rawByte = 0xdc00;

// unprintable are the characters that break a line, turn the text around, or do not show.
const unprintable = /[\p{C}\p{Zl}\p{Zp}]/gu;

/** @type {Record<string, string>} */
const short = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** @param {string} character */
function escape(character) {
  const code = character.codePointAt(0) ?? 0;
  if (code >= rawByte + 0x80 && code <= rawByte + 0xff) return `\\x${(code - rawByte).toString(16)}`;
  const digits = code.toString(16);
  return short[character] ?? (code < 0x80 ? `\\x${digits.padStart(2, '0')}` : `\\u{${digits}}`);
}

// visible writes the unprintable characters of a text as escapes.
/** @type {Rename} */
export const visible = (text) => text.replace(unprintable, escape);

// doubtfulSpace is a space that does not show at the edge of a name or beside another, or that looks
// like the ordinary space.
const doubtfulSpace = /(?<![^/ ]) | (?![^/])|[^\S ]/g;

// visibleName is visible for a path.
/** @type {Rename} */
export const visibleName = (path) => visible(path).replace(doubtfulSpace, escape);

// asCharacters returns bytes in the form that this file takes.
/** @param {Uint8Array} bytes */
export function asCharacters(bytes) {
  let all = '';
  for (let at = 0; at < bytes.length; at += 8192) all += String.fromCharCode(...bytes.subarray(at, at + 8192));
  return all;
}

// bytesOf is the reverse of asCharacters.
/** @param {string} characters */
export const bytesOf = (characters) => Uint8Array.from(characters, (c) => c.charCodeAt(0));

/** @type {(part: string, raw?: string) => string} */
const bytesOfPart = (part, raw) => (
  raw ? String.fromCharCode(raw.charCodeAt(0) - rawByte) : asCharacters(new TextEncoder().encode(part)));

// toBytes returns the bytes of a name. In JSON, base64 is there for a name that is not UTF-8.
/** @type {(text?: string, base64?: string) => string} */
export const toBytes = (text, base64) => (
  base64 ? atob(base64) : (text ?? '').replace(/([\udc80-\udcff])|[^\udc80-\udcff]+/gu, bytesOfPart));

// toName is the reverse of toBytes for a v2 path. It reads each part alone, so that a directory has
// the same name in all paths.
/** @type {Rename} */
export const toName = (bytes) => bytes.split('/').map((part) => (
  toText(part) ?? part.replace(/[\x80-\xff]/g, (byte) => String.fromCharCode(rawByte + byte.charCodeAt(0))))).join('/');

// toText returns null if the bytes are not UTF-8.
/** @param {string | Uint8Array} bytes */
export function toText(bytes) {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(typeof bytes === 'string' ? bytesOf(bytes) : bytes);
  } catch {
    return null;
  }
}

/** @type {(bytes: string, odd: RegExp, mark: string, radix: number, width: number) => string} */
const numbered = (bytes, odd, mark, radix, width) => (
  bytes.replace(odd, (c) => mark + c.charCodeAt(0).toString(radix).padStart(width, '0')));

// readable is visibleName for bytes.
/** @type {Rename} */
export const readable = (bytes) => visibleName(toText(bytes) ?? numbered(bytes, /[\x80-\xff]/g, '\\x', 16, 2));

// unescaped returns the bytes that a text with escapes stands for. Two backslashes stand for one.
/** @type {Rename} */
export const unescaped = (text) => toBytes(text).replace(/\\(?:[\\nrt]|x([\da-f]{2})|u\{([\da-f]+)\})/g, (whole, byte, code) => {
  if (byte) return String.fromCharCode(parseInt(byte, 16));
  if (code) return toBytes(String.fromCodePoint(parseInt(code, 16)));
  return Object.keys(short).find((character) => short[character] === whole) ?? '\\';
});

// forURL encodes bytes for a path, a query or a form. Slashes stay.
/** @type {Rename} */
export const forURL = (bytes) => numbered(bytes, /[^\w./-]/g, '%', 16, 2);

// forShell makes one word of bytes, which must not include 0. Its $'…' has no quote inside, so a
// shell that does not know that form still runs nothing.
/** @type {Rename} */
export function forShell(bytes) {
  if (/^[\w./:@-]+$/.test(bytes)) return bytes;
  const text = toText(bytes);
  if (text !== null && visible(text) === text && !text.includes('\\')) {
    return `'${text.replaceAll("'", "'\\''")}'`;
  }
  return `$'${numbered(bytes, /[^\w./:@-]/g, '\\', 8, 3)}'`;
}
