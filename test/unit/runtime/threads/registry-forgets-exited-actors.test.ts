// The main thread does not remember every container that ever ran.

import t from 'tap'
import type { ThreadHandle } from '../../../../lib/runtime/threads/main/thread-handle.js'
import { ThreadRegistry } from '../../../../lib/runtime/threads/main/thread-registry.js'

t.test('the thread registry evicts actors that exited long ago', async t => {
  const registry = new ThreadRegistry()
  const thread = { actors: new Map() } as ThreadHandle
  const run = (address: string, actor: string): void => {
    registry.place(thread, address, actor, 'root')
    registry.forget(thread, address)
  }
  run('node/kubelet', 'kubelet')
  run('node/kubelet', 'kubelet')
  run('node/running', 'container')
  registry.place(thread, 'node/running', 'container', 'root')
  for (let n = 0; n < 10_000; n++) run(`node/${n}`, 'container')
  t.notOk(registry.hasStarted('node/0'))
  t.ok(registry.hasStarted('node/9999'))
  t.equal(registry.restartsOf('node/kubelet'), 1, 'containers do not displace a component that is down')
  t.equal(registry.restartsOf('node/running'), 1, 'an actor that is running again keeps its restart count')
})
