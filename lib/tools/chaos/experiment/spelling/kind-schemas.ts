// Finds the schema of what a condition selects. It sends no API request, so that it does not change a simulated run.

import type { Resource } from '../../../../kubernetes/client/index.js'
import { names } from '../../../../kubernetes/names/index.js'
import type { Schema } from '../../../../kubernetes/object/index.js'
import type { ExperimentHost, Task } from '../cluster-interface.js'
import { readStoredObjects } from '../stored-objects.js'
import type { KindSchema } from './path-check.js'

interface DefinitionVersion {
  readonly name: string
  readonly schema?: { readonly openAPIV3Schema?: Schema }
}

const text: Schema = { type: 'string' }
const flag: Schema = { type: 'boolean' }
const standings = ['leader', 'follower', 'candidate', 'preCandidate', 'learner', 'recovering', 'rejoining', 'removed']

/** This describes a `ComponentInfo`. */
export const componentSchema: KindSchema = {
  kind: 'component',
  models: new Map(),
  root: {
    type: 'object',
    properties: {
      address: text,
      role: text,
      thread: text,
      state: { type: 'string', enum: ['running', 'paused', 'down', 'not started'] },
      leads: flag,
      isElected: flag,
      manager: text,
      parent: text,
      standing: { type: 'string', enum: standings }
    }
  }
}

export function* findKindSchema(host: ExperimentHost, resource: Resource): Task<KindSchema> {
  const models = host.schemas()
  const { group, version, kind } = resource
  const builtIn = Object.values(names).find(row => row.group === group && row.version === version && row.kind === kind)
  const root = builtIn === undefined ? yield* findCustomSchema(host, resource) : models.get(builtIn.schemaName)
  return { kind, root, models }
}

function* findCustomSchema(host: ExperimentHost, { group, version, plural }: Resource): Task<Schema | undefined> {
  const definitions = yield* readStoredObjects(host, names.customResourceDefinitions)
  const definition = definitions.find(({ metadata }) => metadata.name === `${plural}.${group}`)
  const versions: readonly DefinitionVersion[] = definition?.spec.versions ?? []
  const schema = versions.find(({ name }) => name === version)?.schema?.openAPIV3Schema
  if (schema?.properties === undefined) return undefined
  const metadata = { ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' }
  return { ...schema, properties: { ...schema.properties, apiVersion: text, kind: text, metadata } }
}
