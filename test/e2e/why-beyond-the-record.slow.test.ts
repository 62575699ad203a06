// Tests that `kabuki why` says what an object waits for, although the record no longer has it.

import t from 'tap'
import { useSharedCluster } from './shared-cluster.js'

const cluster = await useSharedCluster()
const objectOf = (kind, name, fields) => ({
  apiVersion: 'v1',
  kind,
  metadata: { namespace: 'default', name },
  ...fields
})
const held = objectOf('ConfigMap', 'held', { metadata: { name: 'held', finalizers: ['example.com/hold'] } })
const pod = objectOf('Pod', 'homeless', {
  metadata: { name: 'homeless', labels: { app: 'web' } },
  spec: { nodeSelector: { disk: 'ssd' }, containers: [{ name: 'web', image: 'nginx' }] }
})
/** Long names and finalizers make large entries, so that few writes fill the record. */
const filler = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'f'.repeat(250) } }
const writesMax = 60_000
const writersCount = 20

async function fillRecord(): Promise<void> {
  const write = async (writer: number, round: number) => {
    const name = `${filler.metadata.name}${writer}`
    const metadata = { name, finalizers: [`${'x'.repeat(60)}.example.com/a`], labels: { round: String(round) } }
    const object = { ...filler, metadata }
    await (round === 0 ? cluster.client.create(object) : cluster.client.patch(object))
  }
  for (let round = 0; round < writesMax / writersCount; round++) {
    await Promise.all(Array.from({ length: writersCount }, (_, writer) => write(writer, round)))
    if (round % 200 === 0 && (await cluster.why('pod/homeless')).steps.length === 0) return
  }
  throw new Error('the record still has the pod')
}

t.test('a full record drops the changes of an object, but not what it waits for', async t => {
  await cluster.client.apply([held, pod])
  await cluster.client.request('DELETE', '/api/v1/namespaces/default/configmaps/held')
  await cluster.settled()
  await fillRecord()
  t.match((await cluster.why('cm/held')).waiting[0].text, 'until its finalizer example.com/hold is removed')
  t.match((await cluster.why('pod/homeless')).waiting[0].text, /cannot place the pod: .* node affinity\/selector/)
  t.equal((await cluster.why('pod/app=web')).object, 'Pod/default/homeless')
})
