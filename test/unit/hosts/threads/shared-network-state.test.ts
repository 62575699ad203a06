// Tests that the I/O ports in all threads of a cluster's runtime share one address table and one firewall. The test
// opens no connections.

import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import { setFirewall } from '../../../../lib/io/network/index.js'

t.test('address and firewall updates reach both running threads and threads that start later', async t => {
  const runtime = await ClusterRuntime.start({
    catalogUrl: new URL('./report-network-state-catalog.js', import.meta.url).href
  })
  t.teardown(() => runtime.stop())
  const readState = async (address: string) => (await runtime.call(address, 30_000, 'look')).value.value
  await runtime.startActor('root/asker', 'asker', undefined)
  t.strictSame(await readState('root/asker'), [undefined, []])

  runtime.addresses.place({ range: '127.9.1.0/24', machine: 'worker-1' })
  await setFirewall(runtime, { gates: [], pods: { '127.9.1.5': { into: [] } }, services: {} })
  await runtime.startActor('worker-1/asker', 'asker', undefined, 'worker-1/asker')
  for (const address of ['root/asker', 'worker-1/asker'])
    t.strictSame(await readState(address), ['worker-1', ['127.9.1.5']], address)

  await setFirewall(runtime, { gates: [], pods: {}, services: {} })
  t.strictSame(await readState('worker-1/asker'), ['worker-1', []])

  await runtime.call('worker-1/asker', 30_000, 'fence', {
    gates: [],
    pods: { '127.9.1.6': { into: [] } },
    services: {}
  })
  for (let tries = 0; tries < 3000 && (await readState('root/asker'))[1].length === 0; tries++) await sleep(20)
  t.strictSame(
    await readState('root/asker'),
    ['worker-1', ['127.9.1.6']],
    'a firewall that an I/O port sets reaches other threads'
  )
})
