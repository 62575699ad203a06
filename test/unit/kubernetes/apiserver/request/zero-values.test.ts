// Tests that responses contain the zero-valued fields that Go always serializes, even if the writer omitted them.
// Omitting such a field, or sending it back, does not count as a change.

import t from 'tap'
import { decodeInformerEvents } from '../../../../../lib/kubernetes/client/watch-decoder.js'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'
import { pod, pods } from '../sample-objects-and-paths.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())
await cluster.createDefaultServiceAccount()

t.test('a pod status includes the zero values that upstream writes', async t => {
  await cluster.post(pods, pod('a'))
  const status = {
    conditions: [{ type: 'Ready', status: 'True' }],
    containerStatuses: [{ name: 'c', state: { running: {} } }]
  }
  const { body } = await cluster.patch(`${pods}/a/status`, 'merge-patch+json', { status })
  t.strictSame(body.status.conditions, [
    { type: 'Ready', status: 'True', lastProbeTime: null, lastTransitionTime: null }
  ])
  t.strictSame(body.status.containerStatuses, [
    {
      name: 'c',
      state: { running: { startedAt: null } },
      lastState: {},
      ready: false,
      restartCount: 0,
      image: '',
      imageID: ''
    }
  ])
  const updated = await cluster.put(`${pods}/a/status`, body)
  t.equal(
    updated.body.metadata.resourceVersion,
    body.metadata.resourceVersion,
    'sending the zero values back does not change the object'
  )
  const operation = { op: 'replace', path: '/status/conditions/0/lastProbeTime', value: '2001-01-01T00:00:00Z' }
  t.equal(
    (await cluster.patch(`${pods}/a/status`, 'json-patch+json', [operation])).status,
    200,
    'a JSON patch can replace a zero-valued field from the response'
  )
  const [event] = decodeInformerEvents<any>(Buffer.from(JSON.stringify({ type: 'ADDED', object: body })))
  t.strictSame(event?.object.status.conditions, status.conditions, 'internal components do not receive the null fields')
})

t.test('omitting a zero value does not count as changing an immutable field', async t => {
  const probed = pod('b', {
    containers: [{ name: 'c', image: 'i', livenessProbe: { httpGet: { port: 80, httpHeaders: [{ name: 'a' }] } } }]
  })
  const { body } = await cluster.post(pods, probed)
  const [header] = body.spec.containers[0].livenessProbe.httpGet.httpHeaders
  t.strictSame(header, { name: 'a', value: '' })
  delete header.value
  t.equal((await cluster.put(`${pods}/b`, body)).body.metadata.resourceVersion, body.metadata.resourceVersion)
})

t.test('a null in free-form data is preserved', async t => {
  const revisions = '/apis/apps/v1/namespaces/default/controllerrevisions'
  await cluster.post(revisions, { metadata: { name: 'a' }, revision: 1, data: { a: null } })
  const { body } = await cluster.patch(`${revisions}/a`, 'merge-patch+json', { revision: 2 })
  t.strictSame([body.revision, body.data], [2, { a: null }])
})
