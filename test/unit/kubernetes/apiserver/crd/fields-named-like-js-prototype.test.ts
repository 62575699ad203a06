// Tests that a custom object can have a field of any name, including `__proto__`, which is special in JavaScript.

import t from 'tap'
import { TestCluster } from '../fixture-cluster.js'

const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
const versions = [{ name: 'v1', served: true, storage: true, subresources: { status: {} }, schema }]
const definition = {
  metadata: { name: 'things.shop.example' },
  spec: { group: 'shop.example', scope: 'Cluster', names: { plural: 'things', kind: 'Thing' }, versions }
}
const things = '/apis/shop.example/v1/things'

t.test('a status update preserves a field named __proto__', async t => {
  const cluster = await TestCluster.start()
  t.teardown(() => cluster.close())
  await cluster.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition)
  await cluster.post(
    things,
    '{"apiVersion":"shop.example/v1","kind":"Thing","metadata":{"name":"a"},"__proto__":{"spec":1}}'
  )
  const { body } = await cluster.patch(`${things}/a/status`, 'merge-patch+json', { status: { isReady: true } })
  t.strictSame(Object.entries(body).slice(3), [
    ['__proto__', { spec: 1 }],
    ['status', { isReady: true }]
  ])
})
