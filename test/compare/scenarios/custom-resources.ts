// Scenarios for CustomResourceDefinitions and custom resources.

import type { Scenario, ScenarioContext } from '../scenario-context.js'
import { isGone } from './sample-objects.js'

const spec = {
  type: 'object',
  required: ['size'],
  properties: {
    size: { type: 'integer', minimum: 1 },
    colour: { type: 'string', enum: ['red', 'blue'], default: 'red' },
    owner: { type: 'string', 'x-kubernetes-validations': [{ rule: 'self == oldSelf', message: 'it may not change' }] }
  }
}
const status = { type: 'object', properties: { size: { type: 'integer' } } }
const version = (name: string, more: object = {}) => ({
  name,
  served: true,
  storage: name === 'v1',
  schema: { openAPIV3Schema: { type: 'object', properties: { spec, status } } },
  subresources: { status: {}, scale: { specReplicasPath: '.spec.size', statusReplicasPath: '.status.size' } },
  ...more
})

/** The API group is named after the scenario. */
const definition = ({ namespace }: ScenarioContext, plural: string, versions: object[] = [version('v1')]) => ({
  metadata: { name: `${plural}.${namespace}.example.com` },
  spec: { group: `${namespace}.example.com`, scope: 'Namespaced', names: { plural, kind: 'Widget' }, versions }
})
const definitionPath = ({ namespace }: ScenarioContext, plural: string) =>
  `customresourcedefinitions/${plural}.${namespace}.example.com`
const widgetsPath = ({ namespace }: ScenarioContext, versionName = 'v1') =>
  `/apis/${namespace}.example.com/${versionName}/namespaces/${namespace}/widgets`
const widget = ({ namespace }: ScenarioContext, name: string, widgetSpec: object, versionName = 'v1') => ({
  apiVersion: `${namespace}.example.com/${versionName}`,
  kind: 'Widget',
  metadata: { name },
  spec: widgetSpec
})
const isServed = ({ items }: any): boolean => items !== undefined

export const customResourceScenarios: readonly Scenario[] = [
  {
    name: 'definitions',
    async play(s) {
      await s.post('customresourcedefinitions', definition(s, 'widgets'))
      await s.until(widgetsPath(s), isServed)
      await s.get(definitionPath(s, 'widgets'))
      await s.view(`/apis/${s.namespace}.example.com/v1`, ({ resources }) =>
        Object.fromEntries(resources.map((resource: any) => [resource.name, resource]))
      )
      await s.post('customresourcedefinitions', definition(s, 'gadgets'))
      await s.until(definitionPath(s, 'gadgets'), ({ status }) => status.conditions?.length > 0)
      await s.get(definitionPath(s, 'gadgets'))
      await s.delete(definitionPath(s, 'gadgets'))
      await s.until(definitionPath(s, 'gadgets'), isGone)
      await s.post(widgetsPath(s), {
        ...widget(s, 'held', { size: 1 }),
        metadata: { name: 'held', finalizers: ['example.com/hold'] }
      })
      await s.delete(definitionPath(s, 'widgets'))
      await s.until(`${widgetsPath(s)}/held`, ({ metadata }) => metadata.deletionTimestamp !== undefined)
      await s.post(widgetsPath(s), widget(s, 'late', { size: 1 }))
      await s.get(definitionPath(s, 'widgets'))
      await s.patch(`${widgetsPath(s)}/held`, { metadata: { finalizers: null } })
      await s.until(definitionPath(s, 'widgets'), isGone)
    }
  },
  {
    name: 'custom-objects',
    async play(s) {
      const [widgets, old] = [widgetsPath(s), widgetsPath(s, 'v1beta1')]
      await s.post(
        'customresourcedefinitions',
        definition(s, 'widgets', [version('v1'), version('v1beta1', { deprecated: true })])
      )
      await s.until(widgets, isServed)
      const compareEvents = await s.watch(widgets)
      await s.post(widgets, widget(s, 'a', { size: 1, owner: 'me', unknown: 1 }))
      await s.post(widgets, widget(s, 'b', { size: 0 }))
      await s.post(widgets, widget(s, 'b', { colour: 'green' }))
      await s.put(`${widgets}/a`, widget(s, 'a', { size: 2 }))
      await s.patch(`${widgets}/a`, { spec: { owner: 'you' } })
      await s.patch(`${widgets}/a`, {}, 'strategic-merge-patch+json')
      await s.patch(`${widgets}/a`, { metadata: { finalizers: ['hold'] }, status: { size: 1 } })
      await s.patch(`${widgets}/a/status`, { spec: { size: 5 }, status: { size: 1 } })
      await s.patch(`${widgets}/a/scale`, { spec: { replicas: 3 } })
      await s.get(old)
      await s.get(`${widgets}?fieldSelector=spec.size%3D1`)
      await s.apply(`${widgets}/c`, 'one', widget(s, 'c', { size: 1, colour: 'blue' }))
      await s.apply(`${old}/c`, 'two', widget(s, 'c', { size: 2 }, 'v1beta1'))
      await s.apply(`${old}/c`, 'one', widget(s, 'c', { size: 2 }, 'v1beta1'))
      await s.apply(`${widgets}/c`, 'one', widget(s, 'c', { size: 2, owner: null }))
      await s.delete(`${widgets}/c`)
      await s.delete(widgets)
      await compareEvents()
    }
  }
]
