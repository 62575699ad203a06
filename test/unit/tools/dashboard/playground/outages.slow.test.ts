// Tests where the playground sends an action during an outage, and what it says about one.

import t from 'tap'
import {
  buildTopology,
  defaultClusterConfig,
  networkedEnvironment
} from '../../../../../lib/kubernetes/topology/index.js'
import { readAction } from '../../../../../lib/tools/dashboard/actions/index.js'
import { Playground, playgroundClusterConfig } from '../../../../../lib/tools/dashboard/playground/index.js'
import { playgroundActors, webManifest } from './fixture-cluster.js'

const second = 1_000_000
const scale = { action: 'scale', key: 'deployments/default/web', replicas: 1 }
const stores = ['control-1/store', 'control-2/store']

/** Starts a cluster with a Deployment. The function performs an action, and lets some seconds pass. */
function start(apiservers: number) {
  const { machines } = buildTopology(
    { ...defaultClusterConfig, ...playgroundClusterConfig, apiservers },
    networkedEnvironment
  )
  const playground = new Playground({ cast: { ...playgroundActors, machines }, seed: 7, record: () => {} })
  const act = (action: object, forS = 1) => {
    const pending = playground.perform(readAction(action) as never)
    playground.run(playground.nowUs + forS * second)
    return pending
  }
  playground.run(2 * second)
  act({ action: 'apply', text: webManifest })
  return act
}

t.test('actions avoid an API server that is cut off or paused', async t => {
  const rows = [
    [{ action: 'partition', targets: ['control-0'] }, scale],
    [
      { action: 'partition', targets: ['control-0'] },
      { action: 'remove', key: scale.key }
    ],
    [{ action: 'pause', targets: ['control-0/apiserver'] }, scale]
  ] as const
  for (const [fault, action] of rows) {
    const act = start(3)
    act(fault)
    t.hasStrict(act(action, 40).value, { ok: true }, `${action.action} after ${fault.action}`)
  }
})

t.test('an action waits through a short loss of the quorum, and names a long one', async t => {
  const act = start(1)
  for (const store of stores) act({ action: 'kill', targets: [store], stayDown: true })
  t.match(act(scale, 20).value, { ok: false, text: /^Deployment web: .* has no quorum .* may still take effect/ })
  const waiting = act(scale)
  act({ action: 'heal', targets: [], all: true }, 8)
  t.hasStrict(waiting.value, { ok: true })
})
