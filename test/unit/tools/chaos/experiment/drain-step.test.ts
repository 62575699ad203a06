// Tests the pace of a drain against a scripted API, in which a pod is gone as soon as it is evicted.

import t from 'tap'
import { failed, ok, statusError } from '../../../../../lib/kubernetes/client/index.js'
import { Drain } from '../../../../../lib/tools/chaos/experiment/drain-step.js'

const podNamed = (name, metadata = {}) => ({ metadata: { name, uid: name, ...metadata }, spec: {} })

function* respond(result) {
  yield* []
  return result
}

/** Returns the times of the evictions. `errorAt` gives the error of an eviction, if it has one. */
function drain(initial, errorAt = (_nowMs: number) => undefined) {
  let nowMs = 0
  let pods = initial
  const evictionsMs = []
  const client = {
    listPodsOn: () => respond(ok({ items: pods })),
    list: ({ name }) => respond(ok({ items: pods.filter(({ metadata }) => metadata.name === name) })),
    evict(pod) {
      evictionsMs.push(nowMs)
      const error = errorAt(nowMs)
      if (error === undefined) pods = pods.filter(other => other !== pod)
      return respond(error === undefined ? ok({}) : failed(error))
    }
  }
  const task = new Drain({ nowMs: () => nowMs }, client, { node: 'a', workloads: [] }).run(() => nowMs >= 60_000)
  while (task.next().done !== true) nowMs += 10
  return evictionsMs
}

t.test('a drain evicts ten pods at once, and five a second after that', async t => {
  const pods = Array.from({ length: 13 }, (_, index) => podNamed(`web-${index}`))
  t.strictSame(drain(pods), [...Array(10).fill(0), 200, 400, 600])
})

t.test('a drain leaves the pods of DaemonSets and static pods alone', async t => {
  const agent = podNamed('agent', { ownerReferences: [{ kind: 'DaemonSet', controller: true }] })
  t.strictSame(drain([agent, podNamed('mirror', { annotations: { 'kubernetes.io/config.mirror': 'x' } })]), [])
})

t.test('a rejected eviction is repeated after 5 s, or when the server says', async t => {
  const rejected = statusError(429, 'no')
  const delayed = { ...rejected, status: { details: { retryAfterSeconds: 10 } } }
  const evictionsWith = error => drain([podNamed('web')], nowMs => (nowMs < 8_000 ? error : undefined))
  t.strictSame(evictionsWith(rejected), [0, 5_000, 10_000])
  t.strictSame(evictionsWith(delayed), [0, 10_000])
})
