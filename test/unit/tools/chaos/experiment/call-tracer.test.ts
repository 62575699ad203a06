// Tests how a probe's calls become trace records.

import t from 'tap'
import { formatTraceLine, TraceReader, traceVersion } from '../../../../../lib/runtime/trace/index.js'
import { CallTracer } from '../../../../../lib/tools/chaos/experiment/call-tracer.js'

const podOf = (name: string, podIP: string, spec = {}) => ({
  metadata: { name, namespace: 'shop', uid: name },
  spec: { nodeName: `node-of-${name}`, ...spec },
  status: { podIP }
})
const ok = { isAnswered: true, why: '' }
const failed = (fields = {}) => ({ isAnswered: false, why: 'timeout', node: 'worker-1', ...fields })

/** Each step is a call, 100 ms after the one before, or a change of a pod. */
function trace(steps: readonly object[]) {
  const records = []
  let nowMs = 0
  let onPod = (_pod: object): void => {}
  const followStored = (_prefix, listener) => {
    onPod = listener
    return [podOf('a', '10.0.0.1')]
  }
  const tracer = new CallTracer(
    { nowMs: () => nowMs, trace: record => records.push(record), followStored },
    { name: 'web', everyMs: 100 }
  )
  for (const step of steps) {
    if ('metadata' in step) {
      onPod(step)
      continue
    }
    tracer.add(nowMs, step)
    nowMs += 100
  }
  tracer.flush()
  return records
}
const repeat = (count: number, ...steps: object[]): object[] => Array(count).fill(steps).flat()
const periodsOf = records =>
  records.map(
    ({ sinceUs, untilUs, count, failure }) => `${sinceUs / 1000}-${untilUs / 1000} ${count} ${failure || 'ok'}`
  )

t.test('calls with the same result share a record, which a trace file can hold', async t => {
  const records = trace([...repeat(100, ok), ...repeat(50, failed()), ...repeat(20, ok)])
  t.strictSame(periodsOf(records), ['0-10000 100 ok', '10000-15000 50 timeout', '15000-17000 20 ok'])
  const head = { what: 'trace', version: traceVersion, source: 'simulator', title: '', beganMs: 0 }
  t.strictSame(new TraceReader().parseChunk([head, ...records].map(formatTraceLine).join('')), records)
})

t.test('calls that succeed and fail in turn give one record for each result', async t => {
  const records = trace(repeat(100, ok, failed({ node: 'worker-2' }), ok, failed()))
  t.strictSame(periodsOf(records), ['0-39900 200 ok', '100-40000 200 timeout'])
  t.match(records[1], { succeeded: 199, clientNodes: ['worker-1', 'worker-2'] })
})

t.test('a failed call names the pod that had its address at that time', async t => {
  const toFirst = failed({ endpoint: '10.0.0.1' })
  const cases = [
    [[failed()], ['  ']],
    [[failed({ refusal: { uid: 'a' } })], ['10.0.0.1 shop/a node-of-a']],
    [[failed({ endpoint: '10.9.9.9' })], ['10.9.9.9  ']],
    [[podOf('host', '10.1.0.1', { hostNetwork: true }), failed({ endpoint: '10.1.0.1' })], ['10.1.0.1  ']],
    [
      [toFirst, podOf('b', '10.0.0.1'), podOf('a', '10.0.0.1'), toFirst],
      ['10.0.0.1 shop/a node-of-a', '10.0.0.1 shop/b node-of-b']
    ]
  ]
  for (const [steps, expected] of cases)
    t.strictSame(
      trace(steps).map(({ endpoint, pod, podNode }) => `${endpoint} ${pod} ${podNode}`),
      expected
    )
})
