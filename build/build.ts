// build: what `tsc` does not make: the resources generated from upstream's packages, the package's types, and the bundles of the threads.

import { fileURLToPath } from 'node:url'
import { bundle } from './bundle.js'
import { writeDeclarations } from './declarations.js'
import { buildResources } from './schemas/resources.js'
import { removeStale } from './stale.js'

const startMs = performance.now()
removeStale(fileURLToPath(new URL('../../', import.meta.url)))
const made = buildResources() ? 'resources generated' : 'resources are up to date'
await bundle()
writeDeclarations(fileURLToPath(new URL('../', import.meta.url)))
console.log(`build: ${made}, bundled (${Math.round(performance.now() - startMs)} ms)`)
