// Objects with every sort of list and map that a patch treats in its own way, and random changes of them.

import * as fc from 'fast-check'

const container = (name: string) => ({
  name,
  image: 'nginx',
  args: ['a', 'b'],
  env: ['a', 'b', 'c'].map(variable => ({ name: variable, value: variable })),
  ports: [{ containerPort: 80 }, { containerPort: 90 }]
})

const bodies = [
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    spec: {
      selector: { matchLabels: { app: 'web' } },
      template: {
        metadata: { labels: { app: 'web' } },
        spec: {
          containers: [container('one'), container('two')],
          tolerations: ['a', 'b'].map(key => ({ key, operator: 'Exists' })),
          volumes: ['a', 'b'].map(name => ({ name, configMap: { name } }))
        }
      }
    }
  },
  { apiVersion: 'v1', kind: 'ConfigMap', data: { a: 'yes', b: 'two\nlines\n', c: '1' } },
  { apiVersion: 'v1', kind: 'Secret', data: { a: 'b25l', b: 'dHdv' } },
  {
    apiVersion: 'v1',
    kind: 'Service',
    spec: { clusterIP: 'None', selector: { a: 'a', b: 'b' }, ports: [80, 90].map(port => ({ name: `p${port}`, port })) }
  },
  { apiVersion: 'policy/v1', kind: 'PodDisruptionBudget', spec: { selector: { matchLabels: { a: 'a', b: 'b' } } } },
  { apiVersion: 'example.com/v1', kind: 'Widget', spec: { containers: [container('one'), container('two')], size: 1 } }
]

export const editedObjects = bodies.map(body => ({
  ...body,
  metadata: {
    labels: { a: 'a', b: 'b' },
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{}' },
    finalizers: ['example.com/a', 'example.com/b', 'example.com/c']
  }
}))

export const widgetDefinition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'widgets.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { kind: 'Widget', plural: 'widgets' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
      }
    ]
  }
}

const changeValue = (value: any, word: string): unknown => {
  if (typeof value === 'string') return `${value}${word}`
  if (typeof value === 'number') return value + word.charCodeAt(0)
  if (Array.isArray(value)) return value.toReversed()
  return typeof value === 'object' ? { ...value, [word]: word } : value
}

/** The copy gets other merge keys, because kubectl's patch is wrong for a list that repeats one. */
function copyItem(item: any, word: string): unknown {
  if (typeof item !== 'object') return changeValue(item, word)
  const keys = ['name', 'port', 'containerPort'].filter(key => key in item)
  return { ...structuredClone(item), ...Object.fromEntries(keys.map(key => [key, changeValue(item[key], word)])) }
}

const operations = {
  remove: (parent, key) => (Array.isArray(parent) ? parent.splice(Number(key), 1) : delete parent[key]),
  change: (parent, key, word) => (parent[key] = changeValue(parent[key], word)),
  insert: (parent, key, word) =>
    Array.isArray(parent[key]) && parent[key].length > 0 && parent[key].splice(1, 0, copyItem(parent[key][0], word))
}

const fixedFields =
  /^\.(apiVersion|kind|status|metadata(\.(name|namespace|uid|resourceVersion|creationTimestamp|generation))?)$/

function placesOf(parent: any, path = ''): [parent: any, key: string][] {
  if (typeof parent !== 'object' || parent === null || path === '.status') return []
  return Object.keys(parent)
    .sort()
    .flatMap(key => {
      const inner = placesOf(parent[key], `${path}.${key}`)
      return fixedFields.test(`${path}.${key}`) ? inner : [[parent, key], ...inner]
    })
}

const step = fc.record({ operation: fc.constantFrom(...Object.keys(operations)), place: fc.nat() })
export const edits = fc.noBias(fc.array(step, { minLength: 1, maxLength: 3 }))

export function applyEdit(original: object, steps): any {
  const object = structuredClone(original)
  for (const [index, { operation, place }] of steps.entries()) {
    const places = placesOf(object).filter(([parent, key]) => operation !== 'insert' || Array.isArray(parent[key]))
    const [parent, key] = places[place % places.length] ?? []
    if (parent !== undefined) operations[operation](parent, key, 'wxyz'.charAt(index).repeat(4))
  }
  return object
}
