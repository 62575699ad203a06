// Tests the fields that `--resize` changes, and the steps that it adds.

import t from 'tap'
import { expandVolumes, scaleBy } from '../../../lib/testing/explore/analysis/index.js'
import { withResizeSteps } from '../../../lib/testing/explore/runner/resize-steps.js'

const sampleOf = (spec: object) => ({ apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'web' }, spec })
const schemaOf = (properties = {}) => ({ properties: { spec: { properties } } })

t.test('volume sizes are doubled, and other quantities stay', async t => {
  const rows: [spec: object, expected: object, properties?: object][] = [
    [
      { storage: '1.5Gi', memory: '1Gi' },
      { storage: '3Gi', memory: '1Gi' }
    ],
    [
      { volumes: [{ size: '500M' }], size: '1Gi' },
      { volumes: [{ size: '1000M' }], size: '1Gi' }
    ],
    [{ storage: 'ssd' }, { storage: 'ssd' }],
    [{}, { disk: { storage: '2Gi', class: 'a' } }, { disk: { default: { storage: '1Gi', class: 'a' } } }],
    [{}, {}, { backup: { properties: { storage: { default: '1Gi' } } } }]
  ]
  for (const [spec, expected, properties] of rows)
    t.strictSame(expandVolumes(sampleOf(spec), schemaOf(properties)), sampleOf(expected))
})

t.test('replica counts change within their schema, and no component is turned on or off', async t => {
  const rows: [replicas: number | undefined, schema: object, change: number, expected: number][] = [
    [1, {}, 2, 3],
    [undefined, { default: 3 }, 2, 5],
    [1, { maximum: 2 }, 2, 2],
    [3, { minimum: 3 }, -1, 3],
    [1, { minimum: 0 }, -1, 1],
    [0, {}, 2, 0],
    [1, { enum: [1, 5] }, 2, 1]
  ]
  for (const [replicas, schema, change, expected] of rows)
    t.strictSame(
      scaleBy(sampleOf({ replicas, port: 80, volume: { size: 5 } }), schemaOf({ replicas: schema }), change),
      sampleOf({ replicas: expected, port: 80, volume: { size: 5 } })
    )
})

function stepsAddedTo(specs: Record<string, object>) {
  const versions = [{ name: 'v1', schema: { openAPIV3Schema: schemaOf() } }]
  const installation = {
    objects: [{ object: { spec: { group: 'example.com', names: { kind: 'Widget' }, versions } } }]
  }
  const builtIn = { ...sampleOf({ replicas: 1 }), apiVersion: 'apps/v1', kind: 'Deployment' }
  const steps = Object.entries(specs).map(([name, spec]) => ({ name, objects: [builtIn, sampleOf(spec)] }))
  const { workload } = withResizeSteps({ installation, workload: { steps } })
  return workload.steps.slice(steps.length).map(({ name, objects }) => [name, ...objects.map(({ spec }) => spec)])
}

t.test('each step changes the latest version of the custom objects', async t => {
  t.strictSame(stepsAddedTo({ create: { size: 1 }, grow: { size: 2, storage: '1Gi' } }), [
    ['expand-volumes', { size: 2, storage: '2Gi' }],
    ['scale-up', { size: 4, storage: '2Gi' }],
    ['scale-down', { size: 3, storage: '2Gi' }],
    ['scale-up-again', { size: 4, storage: '2Gi' }]
  ])
  t.strictSame(stepsAddedTo({ create: { storage: '1Gi' } }), [['expand-volumes', { storage: '2Gi' }]])
})

t.test('--resize fails if it has nothing to change, or if the name of a step is taken', async t => {
  t.throws(() => stepsAddedTo({ create: { port: 80 } }), /found no replica count or volume size/)
  t.throws(() => stepsAddedTo({ 'scale-up': { size: 1 } }), /adds a step named scale-up: rename yours/)
})
