// Runs the ConfigMap and Secret generators of a kustomization. The names get no hash, so references to them stay valid.

import { isUtf8 } from 'node:buffer'
import { readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import type { ManifestObject } from '../../index.js'
import { readText } from '../files.js'
import { idsOf, type Layer, needsKubectl, type Resource } from './context.js'

interface Generator {
  readonly name: string
  readonly namespace?: string
  readonly type?: string
  readonly behavior?: string
  readonly literals?: readonly string[]
  readonly env?: string
  readonly envs?: readonly string[]
  readonly files?: readonly string[]
  readonly options?: ManifestObject
}

export function runGenerators(listed: readonly Resource[], layer: Layer): readonly Resource[] {
  let resources = listed
  for (const [kind, field] of Object.entries({ ConfigMap: 'configMapGenerator', Secret: 'secretGenerator' }))
    for (const generator of (layer.fields[field] ?? []) as readonly Generator[]) {
      if (![generator.options, layer.fields.generatorOptions].some(options => options?.disableNameSuffixHash))
        layer.report('layout', needsKubectl(layer, 'adds a hash to generated names'))
      try {
        resources = generate(resources, kind, generator, layer)
      } catch (error) {
        layer.report(
          'transforms',
          `${layer.file} cannot generate ${kind} ${generator.name}: ${(error as Error).message}`
        )
      }
    }
  return resources
}

function generate(
  resources: readonly Resource[],
  kind: string,
  generator: Generator,
  { file, fields }: Layer
): readonly Resource[] {
  const { name, namespace, type = 'Opaque', behavior = 'create', options } = generator
  const hasId = (id: ManifestObject['metadata']): boolean =>
    id.name === name && (id.namespace ?? 'default') === (namespace ?? 'default')
  const [base, ...others] = resources.filter(resource => resource.object.kind === kind && idsOf(resource).some(hasId))
  if (others.length > 0 || (base === undefined) !== (behavior === 'create'))
    throw new Error(`its behavior is ${behavior}, but it ${base ? 'exists' : 'does not exist'}`)
  const entries = readEntries(generator, dirname(file))
  if (new Map(entries).size < entries.length) throw new Error('a key is repeated')
  if (kind === 'ConfigMap' && !entries.every(([, value]) => isUtf8(value)))
    throw new Error('binary data needs kubectl on the PATH')
  const values = entries.map(([key, value]) => [key, value.toString(kind === 'Secret' ? 'base64' : 'utf8')])
  const metadata: ManifestObject['metadata'] = { name, ...(namespace && { namespace }), ...base?.object.metadata }
  for (const field of ['labels', 'annotations'])
    for (const source of [fields.generatorOptions, options])
      if (source?.[field]) metadata[field] = { ...metadata[field], ...source[field] }
  const object = {
    ...{
      apiVersion: 'v1',
      kind,
      metadata,
      data: { ...(behavior === 'merge' && base?.object.data), ...Object.fromEntries(values) }
    },
    ...(kind === 'Secret' && { type }),
    ...((options?.immutable || fields.generatorOptions?.immutable) && { immutable: true })
  }
  return [{ file, object, formerIds: base?.formerIds ?? [] }, ...resources.filter(resource => resource !== base)]
}

function readEntries({ literals, env, envs, files }: Generator, folder: string): (readonly [string, Buffer])[] {
  const split = (text: string): string[] => text.split(/=(.*)/s)
  const lines = [envs ?? [], env ?? []].flat().flatMap(file => readText(join(folder, file)).split(/\r?\n/))
  const assignments = [
    ...lines.map(line => line.trimStart()).filter(line => /^[^#]/.test(line)),
    ...(literals ?? []).map(text => text.replace(/^([^=]*=)(["'])(.*)\2$/s, '$1$3'))
  ]
  return [
    ...assignments.map(split).map(([key = '', value = '']) => [key, Buffer.from(value)] as const),
    ...(files ?? [])
      .map(split)
      .map(([key = '', file = key]) => [basename(key), readFileSync(join(folder, file))] as const)
  ]
}
