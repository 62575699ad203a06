// Reads the manifests for the standard scenarios from files, folders and pipes.

import { createReadStream, statSync } from 'node:fs'
import * as path from 'node:path'
import { manifestBytesMax, objectsMax } from '../../../lib/chaos/experiment/index.js'
import { type ApiObject, isMap } from '../../../lib/kubernetes/object/index.js'
import { flattenManifestLists, isManifest, readDocuments } from '../../../lib/kubernetes/yaml/index.js'
import { decodeTextFile } from '../../../lib/runtime/std/index.js'
import { type Customize, readManifestFiles, toManifest } from '../../../lib/testing/index.js'
import { describeReadError } from '../../output.js'
import { readOptionFile } from '../../settings/read-option-file.js'

/** Returns undefined for a file that cannot be read. */
export function holdsManifests(file: string): boolean | undefined {
  try {
    if (file === '-') return true
    const stats = statSync(file)
    if (!stats.isFile()) return stats.isDirectory() || stats.isFIFO()
    if (stats.size > manifestBytesMax) return undefined
    const documents = readDocuments(readOptionFile(file)).flat().filter(isMap)
    return documents.some(({ kind }) => kind !== undefined) && !documents.some(({ steps }) => steps !== undefined)
  } catch {
    return undefined
  }
}

export async function readApplicationManifests(sources: readonly string[]): Promise<ApiObject[]> {
  const objects: ApiObject[] = []
  for (const source of sources) {
    const stats = source === '-' ? undefined : statSync(source, { throwIfNoEntry: false })
    const isFolder = stats?.isDirectory() === true || /^kustomization/i.test(path.basename(source))
    for (const file of isFolder ? readManifestFiles('manifests', source, rejectKustomization, () => undefined) : [await readStream(source)])
      for (const written of file.objects) {
        const object = withName(written, objects.length)
        if (!isManifest(object)) throw new Error(`${file.path}: every object needs apiVersion, kind and metadata.name`)
        if (objects.push(object) > objectsMax) throw new Error(`the manifests have more than ${objectsMax} objects: test a part of them`)
      }
  }
  if (objects.length === 0) throw new Error(`there are no manifests in ${sources.map(describeSource).join(', ')}`)
  return objects
}

/** Objects are applied, which needs a name. Helm's hooks often have only a `generateName`. */
const withName = (object: unknown, index: number): unknown =>
  isMap(object) && isMap(object.metadata) && typeof object.metadata.generateName === 'string'
    ? { ...object, metadata: { name: `${object.metadata.generateName}${index}`, ...object.metadata } }
    : object

export const describeSource = (source: string): string => (source === '-' ? 'standard input' : source)

/** Its patches decide the verdict, and kabuki applies only some kinds of them. */
const rejectKustomization: Customize = (_files, _kustomization, file) => {
  throw new Error(`kabuki does not build ${file}: run \`kubectl kustomize FOLDER | kabuki chaos run -\``)
}

async function readStream(source: string): Promise<{ readonly path: string; readonly objects: readonly unknown[] }> {
  const name = describeSource(source)
  if (source === '-' && process.stdin.isTTY) throw new Error('pipe manifests into the command: `helm template . | kabuki chaos run -`')
  const chunks: Buffer[] = []
  let [bytes, documents] = [0, [] as readonly unknown[]]
  try {
    for await (const chunk of source === '-' ? process.stdin : createReadStream(source)) {
      bytes += chunk.length
      if (bytes > manifestBytesMax) throw new Error(`it is larger than ${manifestBytesMax >> 20} MiB, the limit for manifests`)
      chunks.push(chunk)
    }
    documents = readDocuments(decodeTextFile(Buffer.concat(chunks)))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new Error(code === undefined ? `${name}: ${message.replace(/^yaml: /, '')}` : describeReadError(name, error))
  }
  if (documents.some(document => isMap(document) && document.steps !== undefined))
    throw new Error(`${name} is an experiment: pass it alone, as a regular file`)
  return { path: name, objects: flattenManifestLists(documents.flat()).map(object => toManifest(name, object)) }
}
