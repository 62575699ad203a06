// Scenarios that compare a fresh server's initial objects, discovery and OpenAPI documents. They run first.

import { collectionOf, type Scenario } from '../scenario-context.js'
import { kinds } from '../version.js'

const keyBy = <T>(
  items: readonly T[] | undefined,
  nameOf: (item: T) => string,
  project: (item: T) => unknown = item => item
) => Object.fromEntries((items ?? []).map(item => [`[${nameOf(item)}]`, project(item)]))

const nameOf = ({ metadata: { namespace, name } }: any): string =>
  namespace === undefined ? name : `${namespace}/${name}`
const versions = [...new Set(kinds.map(kind => collectionOf(kind).replace(/\/[^/]+$/, '')))]

/** Flattens RBAC rules into single permissions, so that their grouping does not matter. */
function flattenRules(rules: any[] | null | undefined): Record<string, true> {
  const permissions = (rules ?? []).flatMap(
    ({ verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] }) => {
      const targets = [
        ...nonResourceURLs,
        ...apiGroups.flatMap((group: string) => resources.map((resource: string) => `${group}/${resource}`))
      ]
      return targets.flatMap(target => verbs.map((verb: string) => `[${[verb, target, ...resourceNames].join(' ')}]`))
    }
  )
  return Object.fromEntries(permissions.map(permission => [permission, true]))
}

function comparableObject({ metadata: { managedFields: _, ...metadata }, ...object }: any): unknown {
  return { metadata, ...object, ...(object.rules?.length > 0 && { rules: flattenRules(object.rules) }) }
}

/** Extracts an OpenAPI document's schemas without descriptions, and the methods of each resource. */
function comparableOpenApi({ components, paths }: any): unknown {
  const models = Object.entries<any>(components.schemas).filter(
    ([name]) => !name.includes('.apimachinery.') || name.endsWith('Meta')
  )
  const project = (key: string, value: any) => {
    if (key === 'description' && typeof value === 'string') return undefined
    if (key === 'required' && Array.isArray(value)) return value.toSorted()
    // A reference means the same with and without `allOf` around it.
    return value?.allOf?.length === 1 ? { ...value, ...value.allOf[0], allOf: undefined } : value
  }
  const resources = Object.keys(paths).filter(path => !/\/watch\/|\/$/.test(path))
  return {
    ...keyBy(
      models,
      ([name]) => name,
      ([, model]) => JSON.parse(JSON.stringify(model, project))
    ),
    ...keyBy(resources, String, path =>
      Object.keys(paths[path])
        .filter(key => key !== 'parameters')
        .sort()
    )
  }
}

export const discoveryScenarios: readonly Scenario[] = [
  {
    name: 'new-server',
    async play(s) {
      // Skip ComponentStatus, for which a real server would probe fixed local ports that this test does not own.
      for (const kind of kinds.filter(({ plural }) => plural !== 'componentstatuses')) {
        await s.view(collectionOf(kind), ({ items }) => keyBy(items, nameOf, comparableObject))
      }
    }
  },
  {
    name: 'discovery',
    async play(s) {
      await s.view('/apis', ({ groups }) => keyBy<any>(groups, ({ name }) => name))
      for (const path of [...versions, '/apis/authentication.k8s.io/v1', '/apis/authorization.k8s.io/v1']) {
        await s.view(path, ({ resources, ...list }) => ({
          ...list,
          resources: keyBy<any>(resources, ({ name }) => name)
        }))
      }
      for (const path of [
        '/apis/apps',
        '/apis/apps/v2',
        '/apis/none',
        '/api/v1/none',
        '/none',
        '/livez/ping',
        '/readyz/none'
      ])
        await s.get(path)
      await s.get('/.well-known/openid-configuration')
    }
  },
  {
    name: 'openapi',
    async play(s) {
      for (const path of versions) await s.view(`/openapi/v3${path}`, comparableOpenApi)
    }
  },
  {
    name: 'gates',
    play: s =>
      s.view('/metrics', (text: string) => keyBy(text.match(/^kubernetes_feature_enabled.*/gm) ?? [], String, Boolean))
  }
]
