// Builds the package from the TypeScript sources. It generates the resources from upstream's packages, creates the
// bundles, and collects the type declarations. Those come from an earlier `tsc -b`, unless `--emit-declarations` is
// given.

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from './bundle.js'
import { emitDeclarations, writeDeclarations } from './declarations.js'
import { removeStaleOutput } from './delete-stale-output.js'
import { checkout, dist } from './paths.js'
import { buildResources } from './schemas/generate-resource-files.js'

const startMs = performance.now()
const isCompiled = !process.argv.includes('--emit-declarations')
rmSync(join(dist, 'bundle'), { recursive: true, force: true })
if (isCompiled) removeStaleOutput(checkout)
const emitted = isCompiled ? dist : emitDeclarations()
const resourcesStatus = buildResources() ? 'resources generated' : 'resources are up to date'
const [declarationsFolder] = await Promise.all([emitted, bundle()])
writeDeclarations(declarationsFolder)
// Standard output belongs to the caller, such as `npm pack --json`.
console.error(`build: ${resourcesStatus}, bundled (${Math.round(performance.now() - startMs)} ms)`)
