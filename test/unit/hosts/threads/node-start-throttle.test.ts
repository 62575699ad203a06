// Checks the order in which the nodes of a large cluster and their monitor start.

import t from 'tap'
import { NodeStartThrottle } from '../../../../lib/hosts/threads/start/node-start-throttle.js'
import { buildTopology, defaultClusterConfig, networkedEnvironment } from '../../../../lib/kubernetes/topology/index.js'

function open(nodes: number) {
  const calls = []
  const listeners = []
  const runtime = {
    call: (to, _timeoutMs, type, body) => calls.push({ to, type, ...body }),
    facts: {
      listen(listener) {
        listeners.push(listener)
        return () => listeners.pop()
      }
    }
  }
  const topology = buildTopology({ ...defaultClusterConfig, runtime: 'simulated', nodes }, networkedEnvironment)
  new NodeStartThrottle(runtime, topology).open()
  return { calls, setReady: (node: string) => listeners[0](`${node}/kubelet`, { ready: true }) }
}

t.test('no node can be taken for lost while it waits for its turn', async t => {
  const { calls, setReady } = open(101)
  const target = { parent: 'control-0/controller-manager', addresses: ['control-0/node-lifecycle-controller'] }
  const others = () => calls.filter(({ type }) => type !== 'need')
  t.equal(calls.length, 101)
  setReady('worker-1')
  t.equal(calls.at(-1).address, 'root/worker-101')
  t.strictSame(others(), [{ to: 'root/control-0', type: 'hold', ...target }])
  setReady('worker-2')
  t.strictSame(others().at(-1), { to: 'root/control-0', type: 'release', ...target })
})

t.test('a small cluster starts all at once', async t => {
  t.strictSame(open(100).calls, [])
})
