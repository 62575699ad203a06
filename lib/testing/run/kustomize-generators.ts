// Runs the ConfigMap and Secret generators of a kustomization. The names get no hash, so references to them stay valid.

import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { decodeTextFile } from '../../runtime/std/index.js'
import type { KubernetesObject } from '../client.js'
import type { ManifestFile } from '../manifest-files.js'

interface Generator {
  readonly name: string
  readonly namespace?: string
  readonly type?: string
  readonly behavior?: string
  readonly literals?: readonly string[]
  readonly envs?: readonly string[]
  readonly files?: readonly string[]
}

const generatorFields = { ConfigMap: 'configMapGenerator', Secret: 'secretGenerator' }

/** A generator whose input cannot be read, such as a file that is not committed, is passed to `skip`. */
export function applyGenerators(
  listed: readonly ManifestFile[],
  kustomization: KubernetesObject,
  path: string,
  skip: (problem: string) => void
): readonly ManifestFile[] {
  let files = listed
  for (const [kind, field] of Object.entries(generatorFields))
    for (const generator of (kustomization[field] ?? []) as readonly Generator[])
      try {
        files = generate(files, kind, generator, path)
      } catch (error) {
        skip(`${path} cannot generate ${kind} ${generator.name}: ${(error as Error).message}`)
      }
  return files
}

function generate(files: readonly ManifestFile[], kind: string, generator: Generator, path: string): readonly ManifestFile[] {
  const { name, namespace, type, behavior = 'create' } = generator
  const candidates = behavior === 'create' ? [] : files.flatMap(({ objects }) => objects)
  const base = candidates.find(object => object.kind === kind && object.metadata.name === name)
  const entries = readEntries(generator, dirname(path)).map(([key, value]) => [key, value.toString(kind === 'Secret' ? 'base64' : 'utf8')])
  const data = { ...(behavior === 'merge' && base?.data), ...Object.fromEntries(entries) }
  const generated = { apiVersion: 'v1', kind, metadata: { name, ...(namespace && { namespace }) }, ...(type && { type }), ...base, data }
  return [{ path, objects: [generated] }, ...files.map(file => ({ ...file, objects: file.objects.filter(object => object !== base) }))]
}

function readEntries({ literals, envs, files }: Generator, folder: string): (readonly [string, Buffer])[] {
  const read = (file: string): Buffer => readFileSync(join(folder, file))
  const split = (text: string): string[] => text.split(/=(.*)/s)
  const lines = (envs ?? []).flatMap(file => decodeTextFile(read(file)).split(/\r?\n/)).map(line => line.trimStart())
  const assignments = [
    ...lines.filter(line => /^[^#]/.test(line)),
    ...(literals ?? []).map(text => text.replace(/^([^=]*=)(["'])(.*)\2$/s, '$1$3'))
  ]
  return [
    ...assignments.map(split).map(([key = '', value = '']) => [key, Buffer.from(value)] as const),
    ...(files ?? []).map(split).map(([key = '', file = key]) => [basename(key), read(file)] as const)
  ]
}
