// The directories that belong to both APIs.
import { html, useEffect, useRef } from 'preact';

// ListShares tells found which directories are shared, after each look at the cluster. With
// passwords only root may know. A refusal ends the requests, because it counts as a guess.
/** @param {{api: Api, now: Overview | null, found: (dirs: string[]) => void}} props */
export function ListShares({ api, now, found }) {
  const denied = useRef(false);
  useEffect(() => {
    let current = true;
    if (!now?.shares || !api.session.manages || denied.current) found([]);
    else {
      api.shares().then((paths) => current && found(paths.map(api.names.ofShare)), (error) => {
        denied.current = !!error.denied;
        if (current && error.denied) found([]);
      });
    }
    return () => { current = false; };
  }, [now]);
  return null;
}

// Shared says so if a key is a shared directory, or is in one.
/** @param {{api: Api, name: string, shares: string[]}} props */
export function Shared({ api: { names }, name, shares }) {
  const dir = shares.find((share) => share === name || names.isBelow(name, share));
  return dir && html`
    <p><span class="tag">shared</span> <bdi>${names.title(dir)}</bdi> belongs to both APIs: v2 and v3 clients${' '}
      see the same keys.${' '}<a href="manual/reference/sharing.md" target="_blank">More</a></p>`;
}
