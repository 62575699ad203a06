// Objects that govern other objects (custom resource definitions, a quota and aggregated roles), and the checks that
// they are enforced.

import type { Resource } from '../../../../kubernetes/client/index.js'
import { names } from '../../../../kubernetes/names/index.js'
import type { ApiObject, Condition } from '../../../../kubernetes/object/index.js'
import type { RunViolation } from '../run-options-and-result.js'
import type { ClusterHistory } from './store-change-history.js'

const group = 'chaos.kabuki.dev'
const quotaResource = 'count/secrets'
/** The ClusterRole that aggregates the rules of every role with the aggregation label. */
const aggregatedRole = 'view'
const aggregationLabel = `rbac.authorization.k8s.io/aggregate-to-${aggregatedRole}`

export const policyResources = {
  definitions: names.customResourceDefinitions as Resource,
  quotas: names.resourceQuotas as Resource,
  roles: names.clusterRoles as Resource
}

export interface UserCustomKind {
  readonly resource: Resource
  /** The name of the CustomResourceDefinition. */
  readonly definition: string
}

/**
 * Returns the custom kind of a user, such as `gears0`. Each user defines its own kind, which no other client touches.
 */
export function customKindOfUser(user: string): UserCustomKind {
  const number = user.slice(user.lastIndexOf('-') + 1)
  const plural = `gears${number}`
  return {
    resource: { group, version: 'v1', kind: `Gear${number}`, plural, namespaced: true },
    definition: `${plural}.${group}`
  }
}

export function definitionOf({ kind, plural }: Resource): object {
  const spec = { type: 'object', properties: { teeth: { type: 'integer', minimum: 0 } } }
  const openAPIV3Schema = { type: 'object', properties: { spec } }
  const versions = [
    { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema }, subresources: { status: {} } }
  ]
  return { spec: { group, scope: 'Namespaced', names: { plural, kind }, versions } }
}

export const customObjectOf = (teeth: number): object => ({ spec: { teeth } })
export const quotaName = 'few'
export const quotaOf = (secrets: number): object => ({ spec: { hard: { [quotaResource]: String(secrets) } } })

export const roleOf = (number: number): object => ({
  metadata: { labels: { [aggregationLabel]: 'true' } },
  rules: [{ apiGroups: [group], resources: [`gears${number}`], verbs: ['get'] }]
})

// Checks ---------------------------------------------------------------------------------------------

interface Definition extends ApiObject {
  readonly status?: { readonly conditions?: readonly Condition[] }
}
interface Quota extends ApiObject {
  readonly spec?: { readonly hard?: Readonly<Record<string, string>> }
  readonly status?: {
    readonly hard?: Readonly<Record<string, string>>
    readonly used?: Readonly<Record<string, string>>
  }
}
interface Role extends ApiObject {
  readonly rules?: readonly { readonly apiGroups?: readonly string[]; readonly resources?: readonly string[] }[]
}

export interface PolicyState {
  readonly definitions: readonly Definition[]
  readonly quotas: readonly Quota[]
  readonly roles: readonly Role[]
  /** The number of Secrets in the namespace of the quotas. */
  readonly secrets: number
  /** For each user's custom kind, whether the API serves it and how many of its objects are stored. */
  readonly kinds: readonly { readonly definition: string; readonly isServed: boolean; readonly stored: number }[]
}

/** Returns a message for each CRD, quota or aggregated role that has not reached its desired state. */
export function findPolicyProblems({ definitions, quotas, roles, secrets, kinds }: PolicyState): string[] {
  const problems: string[] = []
  for (const { metadata, status } of definitions) {
    if (metadata.deletionTimestamp !== undefined) problems.push(`definition ${metadata.name} is being deleted`)
    const isEstablished = status?.conditions?.some(({ type, status }) => type === 'Established' && status === 'True')
    if (isEstablished !== true) problems.push(`definition ${metadata.name} is not established`)
  }
  for (const { definition, isServed, stored } of kinds) {
    const isDefined = definitions.some(({ metadata }) => metadata.name === definition)
    if (isServed !== isDefined)
      problems.push(`objects of ${definition} are ${isServed ? 'served without it' : 'not served'}`)
    if (!isDefined && stored > 0) problems.push(`${stored} objects of ${definition} exist without it`)
  }
  for (const { metadata, spec, status } of quotas) {
    const used = status?.used?.[quotaResource]
    if (used !== String(secrets)) problems.push(`quota ${metadata.name} counts ${used} secrets of ${secrets}`)
    if (status?.hard?.[quotaResource] !== spec?.hard?.[quotaResource])
      problems.push(`quota ${metadata.name} is not observed`)
  }
  const customResourcesOf = ({ rules = [] }: Role): string[] =>
    rules.flatMap(({ apiGroups, resources = [] }) => (apiGroups?.includes(group) === true ? resources : []))
  const expected = new Set(
    roles.filter(({ metadata }) => metadata.labels?.[aggregationLabel] === 'true').flatMap(customResourcesOf)
  )
  const aggregated = new Set(
    roles.filter(({ metadata }) => metadata.name === aggregatedRole).flatMap(customResourcesOf)
  )
  const texts = [expected, aggregated].map(all => [...all].sort().join(' '))
  if (texts[0] !== texts[1]) problems.push(`role ${aggregatedRole} has gathered "${texts[1]}" of "${texts[0]}"`)
  return problems
}

export const quotaGuarantee = 'what a quota counts is never created beyond what it allows'

/**
 * Checks that no Secret was created in excess of a quota. A creation and its quota update are one transaction, so they
 * have the same revision.
 */
export function checkQuotas(history: Pick<ClusterHistory, 'objects'>): readonly RunViolation[] {
  const creations = new Set<number>()
  const existing = new Set<string>()
  for (const { key, revision, state } of history.objects('secrets')) {
    if (state === undefined) existing.delete(key)
    else if (!existing.has(key)) {
      existing.add(key)
      creations.add(revision)
    }
  }
  return history.objects<Quota>('resourcequotas').flatMap(({ key, revision, state }) => {
    const [hard, used] = [state?.status?.hard?.[quotaResource], state?.status?.used?.[quotaResource]].map(Number) as [
      number,
      number
    ]
    return creations.has(revision) && used > hard
      ? [{ guarantee: quotaGuarantee, excerpt: `${key} at ${revision}: ${used} secrets of ${hard}` }]
      : []
  })
}
