import { useRef } from 'preact';

// useMemo computes again only when an input has changed. The page is drawn with every change of a key.
/** @template T @param {() => T} compute @param {unknown[]} inputs */
export function useMemo(compute, inputs) {
  const kept = useRef(/** @type {{value: T, inputs: unknown[]} | null} */ (null));
  if (!kept.current || kept.current.inputs.some((input, i) => input !== inputs[i])) {
    kept.current = { value: compute(), inputs };
  }
  return kept.current.value;
}
