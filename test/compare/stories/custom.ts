// Scenarios for CustomResourceDefinitions and custom resources.

import type { Stage, Story } from '../stage.js'
import { isGone } from './samples.js'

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
const definition = ({ namespace }: Stage, plural: string, versions: object[] = [version('v1')]) => ({
  metadata: { name: `${plural}.${namespace}.example.com` },
  spec: { group: `${namespace}.example.com`, scope: 'Namespaced', names: { plural, kind: 'Widget' }, versions }
})
const definitionOf = ({ namespace }: Stage, plural: string) => `customresourcedefinitions/${plural}.${namespace}.example.com`
const widgetsOf = ({ namespace }: Stage, at = 'v1') => `/apis/${namespace}.example.com/${at}/namespaces/${namespace}/widgets`
const widget = ({ namespace }: Stage, name: string, its: object, at = 'v1') => ({
  apiVersion: `${namespace}.example.com/${at}`,
  kind: 'Widget',
  metadata: { name },
  spec: its
})
const isServed = ({ items }: any): boolean => items !== undefined

export const customStories: readonly Story[] = [
  {
    name: 'definitions',
    async play(s) {
      await s.post('customresourcedefinitions', definition(s, 'widgets'))
      await s.until(widgetsOf(s), isServed)
      await s.get(definitionOf(s, 'widgets'))
      await s.view(`/apis/${s.namespace}.example.com/v1`, ({ resources }) =>
        Object.fromEntries(resources.map((one: any) => [one.name, one]))
      )
      await s.post('customresourcedefinitions', definition(s, 'gadgets'))
      await s.until(definitionOf(s, 'gadgets'), ({ status }) => status.conditions?.length > 0)
      await s.get(definitionOf(s, 'gadgets'))
      await s.delete(definitionOf(s, 'gadgets'))
      await s.until(definitionOf(s, 'gadgets'), isGone)
      await s.post(widgetsOf(s), { ...widget(s, 'held', { size: 1 }), metadata: { name: 'held', finalizers: ['example.com/hold'] } })
      await s.delete(definitionOf(s, 'widgets'))
      await s.until(`${widgetsOf(s)}/held`, ({ metadata }) => metadata.deletionTimestamp !== undefined)
      await s.post(widgetsOf(s), widget(s, 'late', { size: 1 }))
      await s.get(definitionOf(s, 'widgets'))
      await s.patch(`${widgetsOf(s)}/held`, { metadata: { finalizers: null } })
      await s.until(definitionOf(s, 'widgets'), isGone)
    }
  },
  {
    name: 'custom-objects',
    async play(s) {
      const [widgets, old] = [widgetsOf(s), widgetsOf(s, 'v1beta1')]
      await s.post('customresourcedefinitions', definition(s, 'widgets', [version('v1'), version('v1beta1', { deprecated: true })]))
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
