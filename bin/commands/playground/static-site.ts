// Assembles the playground's files, and writes them out for any web server.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { defaultVersion, kubernetesVersions } from '../../../lib/kubernetes/feature-gates/index.js'
import { servedRunFile } from '../../../lib/tools/dashboard/playground/index.js'
import { compiledModuleName } from '../../../lib/tools/user-actors/index.js'
import { copyRedactedTrace } from './site-trace.js'

export type SiteFile = { readonly file: string } | { readonly text: string }

const buildDirectory = fileURLToPath(
  new URL(`${import.meta.url.includes('/bundle/') ? '..' : '../../..'}/resources/page/`, import.meta.url)
)
/** Matches the shared script chunks, whose names change with their content. */
const chunkPattern = /^part-\w+\.js$/
const chunkImportPattern = /(?<="\.\/)part-\w+\.js(?=")/g
const pageFiles = ['page.css', 'sequence.css', 'page.js', 'start.js', 'LICENSES.txt']
const schemaFiles = kubernetesVersions.map(version =>
  version === defaultVersion ? 'schemas.json' : `schemas-${version}.gzip`
)
const workerFiles = { playground: ['world.js', 'sim.js', 'experiment.js', ...schemaFiles], system: ['system.js'] }
const isPlaygroundFile = (name: string): boolean =>
  chunkPattern.test(name) ||
  [...pageFiles, ...Object.values(workerFiles).flat(), compiledModuleName, servedRunFile].includes(name)
export const indexName = 'index.html'
export const traceName = 'saved.trace'

/** `title` is the name of the user's system, which the playground cannot determine by itself. */
export function loadBuiltSite(source: keyof typeof workerFiles, title?: string): Map<string, SiteFile> {
  const document = path.join(buildDirectory, indexName)
  if (!fs.existsSync(document)) throw new Error(`${document} is missing: run \`npm run build\``)
  const titleAttribute =
    title === undefined ? '' : ` data-title="${title.replace(/[&"<>]/g, character => `&#${character.charCodeAt(0)};`)}"`
  const text = fs
    .readFileSync(document, 'utf8')
    .replace(/data-source="\w+"/, () => `data-source="${source}"${titleAttribute}`)
  const site = new Map<string, SiteFile>([[indexName, { text }]])
  const names = new Set([...pageFiles, ...workerFiles[source]])
  for (const name of names) {
    const file = path.join(buildDirectory, name)
    site.set(name, { file })
    if (name.endsWith('.js'))
      for (const [used] of fs.readFileSync(file, 'latin1').matchAll(chunkImportPattern)) names.add(used)
  }
  return site
}

export function playgroundSite(trace?: string): ReadonlyMap<string, SiteFile> {
  const site = loadBuiltSite('playground')
  if (trace === undefined) return site
  fs.accessSync(trace, fs.constants.R_OK)
  if (!fs.statSync(trace).isFile()) throw new Error(`${trace} is not a file`)
  return site.set(traceName, { file: trace })
}

/** The directory must be new, empty, or an earlier output of this function. */
export async function writeSite(site: ReadonlyMap<string, SiteFile>, directory: string): Promise<void> {
  fs.mkdirSync(directory, { recursive: true })
  const existing = fs.readdirSync(directory)
  const other = existing.find(name => !isPlaygroundFile(name) && name !== indexName && name !== traceName)
  if (other !== undefined)
    throw new Error(`${directory} contains ${other}, which is not a playground file: choose a new directory`)
  for (const name of existing.filter(isPlaygroundFile)) fs.rmSync(path.join(directory, name))
  for (const [name, content] of site) {
    const target = path.join(directory, name)
    if ('text' in content) fs.writeFileSync(target, content.text)
    else if (name === traceName) await copyRedactedTrace(content.file, target)
    else fs.copyFileSync(content.file, target)
  }
}
