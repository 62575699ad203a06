// Tests the `fields` option of `explore`. It covers the report, the manifests of a finding, and the errors for unusable
// input.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import t from 'tap'
import { explore } from '../../lib/index.js'
import { commandOf, crds, type PlantedOperator, plantedOperators } from '../mutation/operators/operators.js'
import { skipUnlessLong } from '../support/long.js'

const command = commandOf(plantedOperators.find(({ name }) => name === 'stale-label') as PlantedOperator)
const sample = {
  apiVersion: 'example.com/v1',
  kind: 'Database',
  metadata: { name: 'orders' },
  spec: { config: 'a', replicas: 1, tls: true }
}
const options = { command, steps: { name: 'create', apply: sample }, fields: true, patienceMs: 2_000, jobs: 3 }
const longTest = { skip: skipUnlessLong, timeout: 0 }

const crdWith = (spec: object) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'databases.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'databases', kind: 'Database' },
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        schema: { openAPIV3Schema: { type: 'object', required: ['spec'], properties: { spec } } }
      }
    ]
  }
})

t.setTimeout(0)

t.test('a finding is shrunk to manifests that reproduce it', longTest, async t => {
  const out = mkdtempSync(join(tmpdir(), 'kabuki-fields-'))
  t.teardown(() => rmSync(out, { recursive: true }))
  const { findings, notes, fields, text } = await explore({
    ...options,
    crds,
    out,
    plans: ['*.labels:set', '*.storage:set']
  })
  const id = 'left-behind:configmap:default/orders:metadata.labels.example.com/kabuki'
  t.strictSame(
    [findings.map(item => item.id), notes.map(item => item.differences)],
    [[id], [['.spec.storage']]],
    'the report has the expected findings and notes',
    {
      text
    }
  )
  t.strictSame(fields, { tried: ['.spec.labels', '.spec.storage'], untried: [], rejected: [] })
  t.strictSame(
    findings[0].manifests?.map(yaml => yaml.slice(yaml.indexOf('spec:'))),
    ['spec: {}\n', 'spec:\n  labels:\n    example.com/kabuki: kabuki-a\n']
  )
  const replayed = await explore({
    ...options,
    crds,
    fields: false,
    steps: findings[0].steps as string,
    plans: ['update:*']
  })
  t.strictSame(
    replayed.findings.map(item => item.id),
    [id]
  )
})

t.test('explore() rejects a CRD whose schema has no typed field', longTest, async t => {
  const { error } = await explore({
    ...options,
    crds: [crdWith({ type: 'object', 'x-kubernetes-preserve-unknown-fields': true })]
  })
  t.equal(error?.message, 'the schema of Database has no field with a type')
})

t.test(
  'explore() reports an error if the API rejects every single-field change to the sample resource',
  longTest,
  async t => {
    const properties = { config: { type: 'string' }, replicas: { type: 'integer' }, tls: { type: 'boolean' } }
    const rules = [{ rule: 'self == oldSelf', message: 'the spec is immutable' }]
    const { error } = await explore({
      ...options,
      crds: [crdWith({ type: 'object', properties, 'x-kubernetes-validations': rules })]
    })
    t.match(error?.message, /^the API rejects every change to a single field, as in: .*the spec is immutable/)
  }
)
