// Reads the flow schemas and priority levels that are in effect. These are the stored ones plus any mandatory ones that are missing.

import {
  type FlowSchema,
  flowSchemaKind,
  type Kind,
  type PriorityLevelConfiguration,
  priorityLevelConfigurationKind
} from '../../kinds/index.js'
import type { ApiObject } from '../../object/index.js'
import { entriesOf } from '../storage/lookup.js'
import type { CacheReader } from '../storage/storage.js'
import { flowSchemas, priorityLevels } from './default-configuration.js'
import { inOrder } from './flow-schemas.js'

/** Without the schemas and levels of these names, some requests would have no priority level. */
export const mandatory: readonly string[] = ['exempt', 'catch-all']

export interface Configured {
  readonly schemas: readonly FlowSchema[]
  readonly levels: readonly PriorityLevelConfiguration[]
}

/** The defaults apply until the store has objects of the kind. The schemas are returned in matching order. */
export function configured(reader: CacheReader): Configured {
  const levels = withDefaults(stored<PriorityLevelConfiguration>(reader, priorityLevelConfigurationKind), priorityLevels)
  const schemas = withDefaults(stored<FlowSchema>(reader, flowSchemaKind), flowSchemas(''))
  return { levels, schemas: inOrder(schemas.filter(schema => levels.some(level => isOf(schema, level)))) }
}

export const isOf = ({ spec }: FlowSchema, { metadata }: PriorityLevelConfiguration): boolean =>
  spec.priorityLevelConfiguration?.name === metadata.name

function stored<T extends ApiObject>(reader: CacheReader, kind: Kind<T>): readonly T[] {
  const { group, version, plural } = kind
  if (reader.catalogue.get(group, version, plural) === undefined) return []
  return entriesOf(reader, kind as unknown as Kind).map(entry => entry.object() as ApiObject as T)
}

function withDefaults<T extends ApiObject>(found: readonly T[], defaults: readonly ApiObject[]): readonly T[] {
  const missing = defaults.filter(
    ({ metadata: { name = '' } }) => (found.length === 0 || mandatory.includes(name)) && !found.some(one => one.metadata.name === name)
  )
  return [...found, ...(missing as readonly ApiObject[] as readonly T[])]
}
