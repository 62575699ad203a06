// Reads files and pipes up to a limit, and tells what a folder holds.

import * as fs from 'node:fs'
import { basename, join } from 'node:path'
import { isatty } from 'node:tty'
import { decodeTextFile } from '../../../runtime/std/index.js'
import {
  type Manifest,
  type ManifestObject,
  type ObjectLimit,
  parseDocuments,
  parseManifests,
  withoutServerFields
} from '../index.js'

interface SizeLimit {
  readonly bytesMax: number
  readonly subject: string
}

/** The largest bundles of CRDs have about 20 MiB. */
export const sourceBytesMax = 64 << 20
const manifestsLimit: SizeLimit = { bytesMax: sourceBytesMax, subject: 'manifests' }
const chunkBytes = 64 << 10
const pipePollMs = 10
const kustomizations = ['kustomization.yaml', 'kustomization.yml', 'Kustomization']
const cachedLengthMin = 32 << 10
const cacheLengthMax = 16 << 20
const manifestsByText = new Map<string, readonly Manifest[]>()
const pipedBytes = new Map<string, Buffer>()

export const describeSource = (source: string): string => (source === '-' ? 'standard input' : source)
export const isKustomization = (file: string): boolean => /^(kustomization\.ya?ml|Kustomization)$/i.test(basename(file))
export const findKustomization = (folder: string): string | undefined =>
  kustomizations.map(name => join(folder, name)).find(fs.existsSync)
export const isChart = (path: string): boolean =>
  /\.tgz$|(^|[\\/])Chart\.yaml$/.test(path) || fs.existsSync(join(path, 'Chart.yaml'))
export const isFolder = (path: string): boolean => fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true

const visibleNamesIn = (folder: string): string[] =>
  (isFolder(folder) ? fs.readdirSync(folder) : []).filter(name => !name.startsWith('.')).sort()

/** Picks the files that `kubectl apply -f` picks, in its order, except for hidden ones and a kustomization. */
export const manifestPathsIn = (folder: string): string[] =>
  visibleNamesIn(folder)
    .filter(name => /\.(ya?ml|json)$/i.test(name) && !isKustomization(name))
    .map(name => join(folder, name))

export const subfoldersOf = (folder: string): string[] =>
  visibleNamesIn(folder)
    .map(name => join(folder, name))
    .filter(path => basename(path) !== 'node_modules' && fs.lstatSync(path).isDirectory())

function readChunk(descriptor: number): Buffer {
  const chunk = Buffer.allocUnsafe(chunkBytes)
  for (;;)
    try {
      return Buffer.from(chunk.subarray(0, fs.readSync(descriptor, chunk)))
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EOF') return Buffer.alloc(0) // A pipe ends this way on Windows.
      if (code !== 'EAGAIN') throw error
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pipePollMs)
    }
}

/** `-` is standard input. A pipe can be read again, because its bytes are kept. */
export function readText(source: string, limit: SizeLimit = manifestsLimit): string {
  if (source === '-' && isatty(0))
    throw new Error('standard input is a terminal: pipe the manifests into the command, or name a file')
  const stats = source === '-' ? undefined : fs.statSync(source)
  try {
    if (stats?.isFile() === true) requireSize(stats.size, limit)
    const bytes =
      stats?.isFile() === true
        ? fs.readFileSync(source)
        : pipedBytes.getOrInsertComputed(source, () => readPipe(source, limit))
    requireSize(bytes.length, limit)
    return decodeTextFile(bytes)
  } catch (error) {
    throw new Error(`${describeSource(source)}: ${(error as Error).message}`)
  }
}

function requireSize(bytes: number, { bytesMax, subject }: SizeLimit): void {
  if (bytes > bytesMax) throw new Error(`it is larger than ${bytesMax >> 20} MiB, the limit for ${subject}`)
}

function readPipe(source: string, limit: SizeLimit): Buffer {
  const descriptor = source === '-' ? 0 : fs.openSync(source, 'r')
  try {
    const chunks: Buffer[] = []
    for (let bytes = 0, chunk = readChunk(descriptor); chunk.length > 0; chunk = readChunk(descriptor)) {
      bytes += chunk.length
      requireSize(bytes, limit)
      chunks.push(chunk)
    }
    return Buffer.concat(chunks)
  } finally {
    if (source !== '-') fs.closeSync(descriptor)
  }
}

/** Reads documents that need not be objects, such as a kustomization or a patch. */
export const readYamlFile = (file: string): ManifestObject[] =>
  parseDocuments(readText(file), file).map(({ value }) => value as ManifestObject)

/** A large CRD takes a second to parse, and every cluster of a test suite or an exploration reads it again. */
export function parseWithCache(text: string, file: string, limit?: ObjectLimit): readonly Manifest[] {
  const manifests = manifestsByText.get(text) ?? parseManifests(text, file, limit).map(withoutServerFields)
  if (text.length < cachedLengthMin) return manifests
  if (manifestsByText.keys().reduce((sum, key) => sum + key.length, text.length) <= cacheLengthMax)
    manifestsByText.set(text, manifests)
  return structuredClone(manifests).map(manifest => ({ ...manifest, file }))
}
