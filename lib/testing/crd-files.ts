// CRD files: the CustomResourceDefinitions that a cluster for a test begins with, as operators' repositories keep them.
//
// Of a folder with a `kustomization.yaml` (kubebuilder's `config/crd`) it is the resources that count, unpatched; of any other all files of YAML
// and JSON. What is named and is not there, or is no object, is told before a cluster starts in vain.

import * as fs from 'node:fs'
import { join } from 'node:path'
import { savedText } from '../runtime/std/index.js'
import { type KubernetesObject, objectsOf } from './client.js'

export interface CrdFile {
  readonly path: string
  readonly objects: readonly KubernetesObject[]
}

const kustomizations = ['kustomization.yaml', 'kustomization.yml', 'Kustomization']
const depthMax = 8 // A kustomization may list itself.

/** Throws an Error that names the file. */
export function crdFilesIn(paths: string | readonly string[]): readonly CrdFile[] {
  return [paths].flat().flatMap(path => {
    const files = filesAt(path, depthMax).map(file => ({ path: file, objects: readObjects(file) }))
    if (files.every(({ objects }) => objects.length === 0)) throw new Error(`crds: there is nothing in ${path}`)
    return files
  })
}

function filesAt(path: string, depthLeft: number): readonly string[] {
  const found = fs.statSync(path, { throwIfNoEntry: false })
  if (found === undefined) throw new Error(`crds: there is no ${path} in ${process.cwd()}`)
  if (!found.isDirectory()) return [path]
  const names = fs.readdirSync(path).sort()
  const kustomization = kustomizations.find(name => names.includes(name))
  if (kustomization === undefined) return names.filter(name => /\.(ya?ml|json)$/i.test(name)).map(name => join(path, name))
  if (depthLeft === 0) throw new Error(`crds: ${path}: too many kustomizations within each other`)
  const listed = parsed(join(path, kustomization)).flatMap(({ resources }) => (resources ?? []) as readonly string[])
  return listed.flatMap(resource => filesAt(join(path, resource), depthLeft - 1))
}

function readObjects(file: string): readonly KubernetesObject[] {
  const objects = parsed(file)
  if (objects.some(object => object?.kind === undefined || object.apiVersion === undefined))
    throw new Error(`crds: ${file}: an object without apiVersion or kind`)
  return objects
}

function parsed(file: string): readonly KubernetesObject[] {
  try {
    return objectsOf(savedText(fs.readFileSync(file)))
  } catch (error) {
    throw new Error(`crds: ${file}: ${(error as Error).message}`)
  }
}
