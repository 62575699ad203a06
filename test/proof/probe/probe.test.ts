// Tests the probe syntax, how calls add up to outages, and whether a simulated cluster would respond.

import t from 'tap'
import { Balancer } from '../../../lib/kubernetes/proxy/index.js'
import { type Probe, ProbeTally, probeLines, readProbe, simulatedAnswer } from '../../../lib/proof/probe/index.js'

t.test('how a probe is written', async t => {
  t.strictSame(readProbe('service/web'), { text: 'service/web', namespace: 'default', name: 'web', path: '/' })
  t.hasStrict(readProbe('svc/web.shop:8080/healthz?a=1'), { namespace: 'shop', name: 'web', port: 8080, path: '/healthz?a=1' })
  for (const bad of ['web', 'pod/web', 'service/', 'service/Web', 'service/web:0', 'service/web:70000', 'service/web/a b'])
    t.type(readProbe(bad), 'string', bad)
})

/** One call each 100 ms: `x` fails. */
function called(tally: ProbeTally, calls: string): ProbeTally {
  for (const [at, call] of [...calls].entries()) tally.called(at * 100, { isAnswered: call !== 'x', why: call === 'x' ? 'refused' : '' })
  return tally
}

t.test('calls that fail in a row are one outage, with the fault behind it', async t => {
  const tally = new ProbeTally()
  tally.fault({ text: 'kill worker-1', atMs: 250 })(250)
  tally.fault({ text: 'pause scheduler', atMs: 280, isOfControlPlane: true })(500)
  tally.fault({ text: 'cut worker-2', atMs: 720 })
  const report = called(tally, 'x..xxx..xx').report()
  t.hasStrict(report, { calls: 10, answered: 4, share: 0.4, longestOutageMs: 300, outageCount: 3 })
  t.strictSame(report.outages[1], {
    ...{ atMs: 300, lastedMs: 300, calls: 3, why: 'refused', isOver: true },
    ...{ fault: 'kill worker-1', inForce: ['pause scheduler'] }
  })
  t.strictSame(probeLines('service/web', report), [
    'service/web answered 4 of 10 calls (40%); longest outage: 300ms',
    ...['  at 0ms, for 100ms: refused', '    before any fault'],
    ...['  at 300ms, for 300ms: refused', '    after kill worker-1'],
    ...['  at 800ms, for 200ms until the end: refused', '    after cut worker-2']
  ])
})

t.test('of very many outages the longest are kept, and all are counted', async t => {
  const { outages, outageCount, longestOutageMs } = called(new ProbeTally(), `xxx.${'x.'.repeat(1_200)}`).report()
  t.strictSame([outages.length, outageCount, longestOutageMs], [1_000, 1_201, 300])
})

t.test('a simulated cluster answers if an endpoint runs and is reached', async t => {
  const why = ({ ready = true, state = { running: {} } as object, down = [] as string[], cuts = [] as string[], text = 'service/web' }) => {
    const objects: Record<string, object[]> = {
      'services/specs/default/': [
        { metadata: { name: 'web', namespace: 'default' }, spec: { clusterIP: '10.96.0.5', ports: [{ port: 80 }] } }
      ],
      'endpointslices/default/': [
        {
          metadata: { labels: { 'kubernetes.io/service-name': 'web' } },
          ...{ addressType: 'IPv4', ports: [{ port: 80 }], endpoints: [{ addresses: ['10.0.1.2'], conditions: { ready } }] }
        }
      ],
      'pods/default/': [{ spec: { nodeName: 'a' }, status: { podIP: '10.0.1.2', containerStatuses: [{ state }] } }]
    }
    const sight = {
      objects: (prefix: string) => objects[prefix] ?? [],
      balancer: new Balancer('iptables', () => 0),
      nodes: ['a', 'b', 'c'],
      runs: (node: string) => !down.includes(node),
      cuts
    }
    return simulatedAnswer(readProbe(text) as Probe, sight).why
  }
  t.equal(why({}), '')
  t.equal(why({ cuts: ['b>a', 'b>c'] }), '', 'the caller is not on the node that is cut off')
  t.equal(why({ cuts: ['a>b', 'a>c'] }), 'b cannot reach any of its endpoints')
  t.equal(why({ down: ['a'] }), 'none of its endpoints is running', 'though the API still lists it as ready')
  t.equal(why({ state: { waiting: {} } }), 'none of its endpoints is running')
  t.equal(why({ ready: false }), 'it has no ready endpoint')
  t.equal(why({ text: 'service/web:81' }), 'it has no TCP port 81')
  t.equal(why({ text: 'service/other' }), 'there is no such Service')
})
