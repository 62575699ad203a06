// Priority levels: the flow schemas and priority levels that count now: those of the store, and those without which no request would have one.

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

/** Without them some request would be of no level. */
export const mandatory: readonly string[] = ['exempt', 'catch-all']

export interface Configured {
  readonly schemas: readonly FlowSchema[]
  readonly levels: readonly PriorityLevelConfiguration[]
}

/** Until the store has any, the default ones count. Schemas come in the order in which they are asked. */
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
