// Reads manifests from files and folders. This needs no cluster, so a bad file is reported before one starts.
//
// A folder with a `kustomization.yaml`, such as kubebuilder's `config/crd`, yields the resources that it lists. Any other folder yields its
// YAML and JSON files, or its subfolders if it has no such files. Hidden files are skipped.

import * as fs from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { flattenManifestLists, readDocuments } from '../kubernetes/yaml/index.js'
import { decodeTextFile } from '../runtime/std/index.js'
import type { KubernetesObject } from './client.js'

export interface ManifestFile {
  readonly path: string
  readonly objects: readonly KubernetesObject[]
}

/** Applies the kustomization at `path` to the files that it lists. */
export type Customize = (files: readonly ManifestFile[], kustomization: KubernetesObject, path: string) => readonly ManifestFile[]

const kustomizations = ['kustomization.yaml', 'kustomization.yml', 'Kustomization']
const depthMax = 8 // The depth is limited because a kustomization may list itself.
const cachedLengthMin = 32 << 10
const cacheLengthMax = 16 << 20
const documentsByText = new Map<string, unknown>()

interface Reader {
  readonly customize: Customize | undefined
  readonly skip: ((problem: string) => void) | undefined
}

export const findKustomization = (folder: string): string | undefined => kustomizations.map(name => join(folder, name)).find(fs.existsSync)

export const skipWithNotice =
  (notify: (text: string) => void) =>
  (problem: string): void =>
    notify(`Skipped: ${problem}.`)

/**
 * Throws an Error that names the option and the file. Without `customize`, resources are taken as they are. With `skip`, a
 * kustomization's missing and remote resources are passed to it, and the result may be empty.
 */
export function readManifestFiles(
  option: string,
  paths: string | readonly string[],
  customize?: Customize,
  skip?: Reader['skip']
): readonly ManifestFile[] {
  try {
    return [paths].flat().flatMap(path => {
      const files = readPath(path, depthMax, { customize, skip })
      if (skip === undefined && files.every(({ objects }) => objects.length === 0)) throw new Error(`no manifests found in ${path}`)
      return files
    })
  } catch (error) {
    throw new Error(`${option}: ${(error as Error).message}`)
  }
}

function readPath(path: string, depthLeft: number, reader: Reader): readonly ManifestFile[] {
  const stats = fs.statSync(path, { throwIfNoEntry: false })
  if (stats === undefined) throw new Error(`${path} not found in ${process.cwd()}`)
  // Each cluster of an exploration reads the file again, and a pipe can be read only once.
  if (!stats.isDirectory() && !stats.isFile()) throw new Error(`${path} is not a regular file: save the manifests to a file first`)
  if (stats.isFile())
    return kustomizations.includes(basename(path)) ? readKustomization(path, depthLeft, reader) : [{ path, objects: readObjects(path) }]
  const names = fs
    .readdirSync(path)
    .filter(name => !name.startsWith('.'))
    .sort()
  const kustomization = kustomizations.find(name => names.includes(name))
  if (kustomization !== undefined) return readKustomization(join(path, kustomization), depthLeft, reader)
  if (names.includes('Chart.yaml')) throw new Error(`${path} is a Helm chart: pass the output of \`helm template --include-crds\``)
  const files = names.filter(name => /\.(ya?ml|json)$/i.test(name))
  const isFolder = (name: string): boolean => name !== 'node_modules' && fs.lstatSync(join(path, name)).isDirectory()
  const selected = files.length > 0 || depthLeft === 0 ? files : names.filter(isFolder)
  return selected.flatMap(name => readPath(join(path, name), depthLeft - 1, reader))
}

function readKustomization(path: string, depthLeft: number, reader: Reader): readonly ManifestFile[] {
  if (depthLeft <= 0) throw new Error(`${dirname(path)}: kustomizations are nested too deeply`)
  return readYamlFile(path).flatMap(kustomization => {
    const listed: readonly string[] = [kustomization.bases ?? [], kustomization.resources ?? []].flat().map(String)
    const files = listed.flatMap(resource => {
      const isRemote = /^(\w+:\/\/|git@|github\.com\/)/.test(resource)
      const target = join(dirname(path), resource)
      if (reader.skip !== undefined && (isRemote || !fs.existsSync(target))) {
        reader.skip(`${path} lists ${resource}, which ${isRemote ? 'kabuki does not download' : 'does not exist'}`)
        return []
      }
      if (isRemote) throw new Error(`${path} lists ${resource}, which kabuki does not download: pass the output of \`kustomize build\``)
      return readPath(target, depthLeft - 1, reader)
    })
    return reader.customize?.(files, kustomization, path) ?? files
  })
}

const readObjects = (file: string): readonly KubernetesObject[] =>
  flattenManifestLists(readYamlFile(file).flat()).map(object => toManifest(file, object))

/** Strips the metadata that `kubectl get -o yaml` saves and other clusters reject. Error messages start with `source`. */
export function toManifest(source: string, value: unknown): KubernetesObject {
  const object = value as KubernetesObject | null
  if (typeof object?.kind !== 'string' || typeof object.apiVersion !== 'string')
    throw new Error(`${source}: an object has no apiVersion or kind`)
  const { uid: _, resourceVersion: __, managedFields: ___, creationTimestamp: ____, ...metadata } = object.metadata ?? {}
  return { ...object, metadata }
}

export function readYamlFile(file: string): readonly KubernetesObject[] {
  try {
    return parseWithCache(decodeTextFile(fs.readFileSync(file))) as readonly KubernetesObject[]
  } catch (error) {
    throw new Error(`${file}: ${(error as Error).message}`)
  }
}

/** A large CRD takes a second to parse, and every cluster of a test suite or an exploration reads it again. */
function parseWithCache(text: string): unknown {
  if (text.length < cachedLengthMin) return readDocuments(text)
  const documents = documentsByText.get(text) ?? readDocuments(text)
  if ([...documentsByText.keys()].reduce((sum, key) => sum + key.length, text.length) <= cacheLengthMax)
    documentsByText.set(text, documents)
  return structuredClone(documents)
}
