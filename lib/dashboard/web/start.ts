// Starts the simulation worker as early as possible, because it takes longest to load. This file imports nothing, so it runs first.

/** The global variable through which the dashboard receives the worker. */
export interface Started {
  world?: Worker | undefined
}

const started = globalThis as Started
const { source } = document.documentElement.dataset
const plays = source === 'playground' && !location.search.includes('trace=') && !location.hash.startsWith('#sim=')
if (plays && !('world' in started)) started.world = new Worker(new URL('world.js', document.baseURI), { type: 'module' })
