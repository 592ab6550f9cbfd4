// How much the page undoes. It holds both states in memory, and has to stay open while it writes.

const maxKeys = 10000;
const maxBytes = 32 << 20;

// TooLarge says that an undo is one for the command line.
export class TooLarge extends Error {
  constructor() {
    super(`The page undoes up to ${maxKeys.toLocaleString('en')} keys and ${maxBytes >> 20} MiB, and this is more.`);
  }
}

// checkSize throws if a state has too many keys, or takes too many bytes in JSON.
/** @param {{keys?: number, bytes?: number}} size */
export function checkSize({ keys = 0, bytes = 0 }) {
  if (keys > maxKeys || bytes > maxBytes) throw new TooLarge();
}
