// Tests the conversion of recorded causes to OTLP.

import t from 'tap'
import { formatOtlp } from '../../../../../lib/observability/history/otlp/index.js'

const beganMs = 1_800_000_000_000
const record = (atUs: number, entry: object): any => ({
  what: 'history',
  atUs,
  clusterMs: beganMs + atUs / 1000,
  address: 'c/apiserver',
  entry
})
const write = (revision: number, name: string, causes: unknown[], more: object = {}) =>
  record(revision * 1000, {
    type: 'write',
    object: `Pod/default/${name}`,
    resource: 'pods',
    revision,
    previous: 0,
    from: 'c/job-controller',
    changes: ['created'],
    why: { causes },
    ...more
  })
const kill = record(1000, {
  type: 'fault',
  phase: 'began',
  id: 'f',
  action: 'kill',
  text: 'You kill w',
  effect: 'down',
  targets: ['w']
})

function spansOf(records: any[]): any[] {
  const { resourceSpans } = JSON.parse(formatOtlp(records, [], beganMs).json)
  return resourceSpans.flatMap(({ resource, scopeSpans }) =>
    scopeSpans[0].spans.map(span => ({ ...span, service: resource.attributes[0].value.stringValue }))
  )
}

t.test('each origin begins a trace, the first cause is the parent, and the other causes are links', async t => {
  const renewal = write(5, 'l', [], { resource: 'leases', changes: [] })
  const outside = write(2, 'a', [], { from: undefined, user: 'admin', program: 'kubectl' })
  const records = [kill, outside, write(3, 'b', [{ type: 'fault', id: 'f' }]), write(4, 'c', [3, 2]), renewal]
  t.hasStrict(formatOtlp(records, [], beganMs), { traces: 2, spans: 4 })
  const [fault, a, b, c] = spansOf(records)
  t.hasStrict(fault, {
    service: 'You',
    name: 'killed w',
    startTimeUnixNano: '1800000000001000000',
    endTimeUnixNano: '1800000000004000000'
  })
  t.match(fault, { traceId: /^[\da-f]{32}$/, spanId: /^[\da-f]{16}$/ })
  t.hasStrict(a, { service: 'kubectl (user admin)', parentSpanId: undefined })
  t.not(a.traceId, fault.traceId)
  t.hasStrict(b, {
    service: 'job-controller',
    name: 'created pod b',
    traceId: fault.traceId,
    parentSpanId: fault.spanId
  })
  t.hasStrict(c, { traceId: fault.traceId, parentSpanId: b.spanId, links: [{ traceId: a.traceId, spanId: a.spanId }] })
  t.strictSame(spansOf(records.slice(0, 3))[2].spanId, b.spanId, 'an earlier export has the same IDs')
})

t.test('a step whose cause is no longer recorded begins a trace, and says what is missing', async t => {
  const [span] = spansOf([write(9, 'a', [7])])
  t.equal(span.parentSpanId, undefined)
  t.match(span.attributes.find(({ key }) => key === 'kabuki.gap').value.stringValue, /revision 7/)
})

t.test('a very long chain and a cycle each give one trace', async t => {
  const chain = Array.from({ length: 20_000 }, (_, index) => write(index + 1, `p${index}`, [index])).reverse()
  t.hasStrict(formatOtlp(chain, [], beganMs), { traces: 1, spans: 20_000 })
  t.hasStrict(formatOtlp([write(1, 'a', [2]), write(2, 'b', [1])], [], beganMs), { traces: 1, spans: 2 })
})

t.test('a span keeps its real times, and has its length on the cluster’s clock as an attribute', async t => {
  const eviction = { ...write(3, 'b', [{ type: 'fault', id: 'f' }]), clusterMs: kill.clusterMs + 350_000 }
  const [fault] = spansOf([kill, eviction])
  t.equal(fault.endTimeUnixNano, '1800000000003000000')
  t.equal(fault.attributes.find(({ key }) => key === 'kabuki.cluster_duration_ms').value.intValue, '350000')
})
