// Modules: where the bundles are that threads load, from wherever this file runs.

const bundle = import.meta.url.includes('/bundle/') ? './' : '../../bundle/'

/** What `startCluster` runs. */
export const processUrl = new URL(`${bundle}cluster-process.js`, import.meta.url)
/** What it runs first for real containers. */
export const outerUrl = new URL(`${bundle}outer-process.js`, import.meta.url)
export const janitorUrl = new URL(`${bundle}janitor-process.js`, import.meta.url)
export const rosterUrl = new URL(`${bundle}roster.js`, import.meta.url).href
/** They share threads, and either may be the first in one. */
export const bundleOf = (actor: string): string => (actor === 'kubelet' || actor === 'kube-proxy' ? 'node' : actor)
/** `name:URL` is made of a module of the user's, which only the roster can load. */
export const workerUrl = (actor: string): string =>
  new URL(actor.includes(':') ? `${bundle}worker-main.js` : `${bundle}thread-${bundleOf(actor)}.cjs`, import.meta.url).href
/** Where the control plane shares a thread, that of the store, which comes first. */
export const sharedWorkerUrl = (actor: string): string => workerUrl(actor === 'store' ? 'control-plane' : actor)
