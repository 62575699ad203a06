// Runs the build steps that follow `tsc`. It generates the resources from upstream's packages, creates the bundles, and
// writes the package's type declarations.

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
