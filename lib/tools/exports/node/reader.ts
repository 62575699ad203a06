// Reads an export from files, folders and pipes. The folder of `kubectl cluster-info dump` has a subfolder for each
// namespace. In a folder, the output of `kubectl top pods` is known by its text, whatever its name.

import { existsSync, readdirSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { readResource } from '../../../io/resources/node/port.js'
import { versionedResourceName } from '../../../kubernetes/feature-gates/index.js'
import { parseSchemas } from '../../../kubernetes/object/index.js'
import {
  describeSource,
  findKustomization,
  isChart,
  isFolder,
  isKustomization,
  manifestPathsIn,
  readText,
  subfoldersOf
} from '../../manifests/node/index.js'
import {
  type ClusterExport,
  isUsageTable,
  type ParsedExport,
  parseExport,
  type SchemaLoader,
  toClusterExport
} from '../index.js'

interface ExportFile {
  readonly name: string
  readonly text: string
}

/** This is what kubectl prints as JSON for about 20,000 pods. */
const limit = { bytesMax: 400 << 20, subject: 'an export' }
const folderDepthMax = 2
/** No larger file in a folder is searched for a table. This is enough for 20,000 pods with five containers each. */
const tableBytesMax = 16 << 20
/** A dump has the output of containers in `logs.txt`. */
const neverTable = /^\.|^logs\.txt$|\.(ya?ml|json)$/i
const mentionsNode = /kind['"]?: *['"]?Node(List)?\b/
const hasList = /^items:|^ *"items":/m
const archivePattern = /\.(gz|tgz|xz|zst|bz2|zip|tar)$/i

let lastRead: { readonly key: string; readonly value: ClusterExport } | undefined

export const loadSchemas: SchemaLoader = version =>
  parseSchemas(readResource(versionedResourceName(version, 'schemas.json')))

/** Throws an error that says what to do. */
export function readExport(sources: readonly string[]): ClusterExport {
  for (const source of sources) {
    if (source !== '-' && !existsSync(source)) throw new Error(`${source} not found in ${process.cwd()}`)
    if (archivePattern.test(source)) throw new Error(`${source} is compressed or an archive: unpack it first`)
  }
  return remember(sources, () => toClusterExport(parseFiles(readFiles(sources)), loadSchemas))
}

/**
 * Whether the sources have a Node or name a table of usage, and so are neither manifests nor an experiment. It throws
 * for a damaged export.
 */
export function isExport(sources: readonly string[]): boolean {
  if (!sources.every(isPlain)) return false
  const texts = sources.flatMap(firstPathsIn).map(tryRead)
  if (texts.some(isUsageTable)) return true
  const candidates = texts.filter(text => mentionsNode.test(text))
  if (candidates.length === 0) return false
  let parsed: ParsedExport
  try {
    parsed = parseFiles(readFiles(sources))
  } catch (error) {
    // Only what kubectl has printed is a damaged export. The readers of other files explain their mistakes better.
    if (candidates.some(text => hasList.test(text))) throw error
    return false
  }
  const hasNode = parsed.manifests.some(({ object }) => object.apiVersion === 'v1' && object.kind === 'Node')
  if (hasNode) remember(sources, () => toClusterExport(parsed, loadSchemas))
  return hasNode
}

/** Subfolders count only if the folder has no files, as for manifests. A dump has its Nodes at the top. */
function firstPathsIn(source: string): string[] {
  const paths = pathsIn([source], 0)
  return paths.length > 0 ? paths : pathsIn([source], folderDepthMax)
}

/** The reader of manifests reports a file that is not text, or that cannot be read. */
function tryRead(path: string): string {
  try {
    return readText(path, limit)
  } catch (error) {
    if ((error as Error).message.includes(`the limit for ${limit.subject}`)) throw error
    return ''
  }
}

/** A large export takes many seconds to read, and one command asks for it several times. */
function remember(sources: readonly string[], read: () => ClusterExport): ClusterExport {
  const versions = allPathsIn(sources).map(path => [resolve(path), path === '-' || statSync(path).mtimeMs])
  const key = JSON.stringify(versions)
  if (lastRead?.key !== key) lastRead = { key, value: read() }
  return lastRead.value
}

const isPlain = (source: string): boolean =>
  source === '-' || (existsSync(source) && !isChart(source) && !isKustomization(source) && !findKustomization(source))

function readFiles(sources: readonly string[]): ExportFile[] {
  let length = 0
  return allPathsIn(sources).map(path => {
    const text = readText(path, limit)
    // A command that fails, as `kubectl top` does without a metrics server, leaves an empty file.
    if (sources.includes(path) && !/\S/.test(text))
      throw new Error(`${describeSource(path)} is empty: run the command that wrote it again, or leave it out`)
    length += text.length
    if (length > limit.bytesMax)
      throw new Error(
        `the files are larger than ${limit.bytesMax >> 20} MiB, the limit for an export: export fewer kinds`
      )
    return { name: describeSource(path), text }
  })
}

function parseFiles(files: readonly ExportFile[]): ParsedExport {
  const parsed = files.map(({ name, text }) => parseExport(text, name))
  return {
    manifests: parsed.flatMap(each => each.manifests),
    listedKinds: parsed.flatMap(each => each.listedKinds),
    usageTables: parsed.flatMap(each => each.usageTables ?? [])
  }
}

const allPathsIn = (sources: readonly string[]): string[] =>
  pathsIn(sources, folderDepthMax, folder => [...manifestPathsIn(folder), ...tablePathsIn(folder)])

const tablePathsIn = (folder: string): string[] =>
  readdirSync(folder)
    .filter(name => !neverTable.test(name))
    .sort()
    .map(name => join(folder, name))
    .filter(path => isSmallFile(path) && isUsageTable(tryRead(path)))

function isSmallFile(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false })
  return stats?.isFile() === true && stats.size <= tableBytesMax
}

const pathsIn = (sources: readonly string[], depthLeft: number, filesIn = manifestPathsIn): string[] =>
  sources.flatMap(source => {
    if (!isFolder(source)) return source
    return [...filesIn(source), ...(depthLeft > 0 ? pathsIn(subfoldersOf(source), depthLeft - 1, filesIn) : [])]
  })
