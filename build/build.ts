// Runs the build steps that follow `tsc`. It generates the resources from upstream's packages, creates the bundles, and
// writes the package's type declarations.

import { fileURLToPath } from 'node:url'
import { bundle } from './bundle.js'
import { writeDeclarations } from './declarations.js'
import { removeStaleOutput } from './delete-stale-output.js'
import { buildResources } from './schemas/generate-resource-files.js'

const startMs = performance.now()
removeStaleOutput(fileURLToPath(new URL('../../', import.meta.url)))
const resourcesStatus = buildResources() ? 'resources generated' : 'resources are up to date'
await bundle()
writeDeclarations(fileURLToPath(new URL('../', import.meta.url)))
console.log(`build: ${resourcesStatus}, bundled (${Math.round(performance.now() - startMs)} ms)`)
