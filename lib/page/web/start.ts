// Start: begins what takes longest, the worker in which a cluster plays, before the page is there. It needs no other file: so it comes first.

/** Where the page finds it. */
export interface Started {
  world?: Worker | undefined
}

const started = globalThis as Started
const { source } = document.documentElement.dataset
const plays = source === 'playground' && !location.search.includes('trace=') && !location.hash.startsWith('#sim=')
if (plays && !('world' in started)) started.world = new Worker(new URL('world.js', document.baseURI), { type: 'module' })
