// What page/vendor/preact.js exports. The import map calls it "preact".
declare module 'preact' {
  export function html(strings: TemplateStringsArray, ...values: unknown[]): object;
  export function render(element: object, parent: Element): void;
  export function useEffect(effect: () => void | (() => void), inputs: unknown[]): void;
  export function useErrorBoundary(caught: (error: Error) => void): [Error | undefined, () => void];
  export function useLayoutEffect(effect: () => void | (() => void), inputs: unknown[]): void;
  export function useMemo<T>(compute: () => T, inputs: unknown[]): T;
  export function useReducer<S>(reducer: (state: S) => S, first: S): [S, () => void];
  export function useRef<T>(first: T): Ref<T>;
  export function useRef<T>(): Ref<T>; // for an element, which is there before any effect runs
  export function useState<S>(first: S | (() => S)): State<S>;
}

type Ref<T> = { current: T };
type State<S> = [S, (next: S | ((old: S) => S)) => void];
