// Assembles the playground's files, and serves them locally or writes them out for any web server.

import * as fs from 'node:fs'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import * as path from 'node:path'
import { pipeline, Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'
import { constants, createBrotliCompress, createGzip } from 'node:zlib'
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
const index = 'index.html'
export const traceName = 'saved.trace'

const contentTypes: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.txt': 'text/plain; charset=utf-8',
  '.json': 'application/json'
}

/** The encodings in order of preference. At this quality, Brotli is about as fast as gzip. */
const encodings = [
  { name: 'br', encoder: () => createBrotliCompress({ params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }) },
  { name: 'gzip', encoder: () => createGzip({ level: 9 }) }
]

const securityHeaders: Readonly<Record<string, string>> = {
  'cache-control': 'no-cache',
  'content-security-policy':
    "default-src 'none'; script-src 'self'; worker-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
    "base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff'
}

/** `title` is the name of the user's system, which the playground cannot determine by itself. */
export function loadBuiltSite(source: keyof typeof workerFiles, title?: string): Map<string, SiteFile> {
  const document = path.join(buildDirectory, index)
  if (!fs.existsSync(document)) throw new Error(`${document} is missing: run \`npm run build\``)
  const titleAttribute =
    title === undefined ? '' : ` data-title="${title.replace(/[&"<>]/g, character => `&#${character.charCodeAt(0)};`)}"`
  const text = fs
    .readFileSync(document, 'utf8')
    .replace(/data-source="\w+"/, () => `data-source="${source}"${titleAttribute}`)
  const site = new Map<string, SiteFile>([[index, { text }]])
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
  const other = existing.find(name => !isPlaygroundFile(name) && name !== index && name !== traceName)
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

/** Listens on loopback only, and rejects requests for any other host name. */
export async function serveSite(site: ReadonlyMap<string, SiteFile>, port: number): Promise<Server> {
  const server = createServer(({ method, url = '/', headers }, response) => {
    const { port: listeningPort } = server.address() as AddressInfo
    if (headers.host !== `127.0.0.1:${listeningPort}` && headers.host !== `localhost:${listeningPort}`)
      return sendError(response, 403, 'the playground only accepts requests from this machine')
    if (method !== 'GET' && method !== 'HEAD')
      return sendError(response, 405, 'the playground only accepts GET and HEAD requests')
    const [pathname = '/'] = url.split('?')
    const name = pathname === '/' ? index : pathname.slice(1)
    const content = site.get(name)
    if (content === undefined) return sendError(response, 404, 'no such file')
    // Compress as a web server would, except for traces, which may be large and already compressed.
    const type = contentTypes[path.extname(name)]
    const accepted = type === undefined ? [] : String(headers['accept-encoding']).split(/\W+/)
    const chosen = encodings.find(candidate => accepted.includes(candidate.name))
    const encoding = chosen && { 'content-encoding': chosen.name }
    response.writeHead(200, { ...securityHeaders, ...encoding, 'content-type': type ?? 'application/octet-stream' })
    if (method === 'HEAD') return response.end()
    const body = 'text' in content ? Readable.from([content.text]) : fs.createReadStream(content.file)
    pipeline([body, ...(chosen ? [chosen.encoder()] : []), response], () => {}) // An error ends the response.
  })
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject)
    server.listen(port, '127.0.0.1', resolve)
  })
  return server
}

function sendError(response: ServerResponse, status: number, reason: string): void {
  response.writeHead(status, { ...securityHeaders, 'content-type': 'text/plain; charset=utf-8' }).end(`${reason}\n`)
}
