// Tests the four milestones in a fault's impact report, and the text for milestones that are never reached.

import t from 'tap'
import {
  FaultReportLines,
  faultReportJson,
  milestoneLines,
  verdictLines
} from '../../../../../bin/format/fault-report.js'
import {
  type FaultImpact,
  FaultImpactTracker,
  isSettled
} from '../../../../../lib/observability/history/story/index.js'
import type { TraceRecord } from '../../../../../lib/runtime/trace/index.js'
import * as entries from './entries.js'

const ms = 1_000
const faultUs = 1_000 * ms

const store = (
  atUs: number,
  machine: string,
  role: string,
  leader: string,
  state: 'running' | 'down' = 'running'
): TraceRecord => ({
  ...{ what: 'actor', atUs, address: `${machine}/store`, actor: 'store', thread: machine, state, reason: '' },
  facts: { role, term: leader === 'b' ? 2 : 1, leader }
})
const message = (atUs: number, overrides: object): TraceRecord => ({
  ...{
    what: 'message',
    atUs,
    sentUs: atUs,
    id: atUs,
    cause: 0,
    from: 'b/store',
    to: 'a/apiserver',
    kind: 'answer',
    type: '',
    text: ''
  },
  ...overrides
})
const web = (atUs: number, readyReplicas: number): TraceRecord => ({
  ...{ what: 'object', atUs, revision: atUs, key: 'statefulsets/default/web' },
  object: {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { name: 'web' },
    spec: { replicas: 1 },
    status: { readyReplicas }
  }
})
const kill = { id: 'kill-1', atUs: faultUs, deed: 'kill', targets: ['a/store'], isHarm: true }
const killEntry = entries.fault(faultUs, 'You kill a/store', 'down', ['a/store'])
const before = [store(1, 'a', 'leader', 'a'), store(2, 'b', 'follower', 'a'), store(3, 'c', 'follower', 'a'), web(4, 1)]
const election = [
  store(faultUs + ms, 'a', 'leader', 'a', 'down'),
  store(faultUs + 2 * ms, 'b', 'follower', ''),
  entries.component(faultUs + 2 * ms, 'b/store', 'lost leader'),
  store(faultUs + 6 * ms, 'b', 'leader', 'b'),
  entries.election(faultUs + 6 * ms, 'b/store', 2)
]
const restart = store(faultUs + 300 * ms, 'a', 'follower', 'b')
const written = { isAffected: true, atUs: faultUs + 9 * ms }
const rejected = { isAffected: true, failure: 'connection refused' }

/** Pass null as `endUs` for a fault that is still active. */
function impactOf(
  records: readonly TraceRecord[],
  endUs: number | null = faultUs,
  action = kill,
  write: FaultImpact['write'] = written
): FaultImpact {
  const tracker = new FaultImpactTracker()
  tracker.add([...before, killEntry, ...records, message(faultUs + 5_000 * ms, {})].sort((a, b) => a.atUs - b.atUs))
  return tracker.impactOf(action, endUs ?? undefined, write)
}

const reportLines = (impact: FaultImpact, activeFaults: string[] = []): string[] => [
  ...milestoneLines(impact),
  ...verdictLines(impact, activeFaults)
]

t.test(
  'the impact report for a killed leader gives the time to detection, a new leader, the first write and recovery',
  async t => {
    const impact = impactOf([...election, restart])
    t.strictSame(reportLines(impact), [
      'noticed after 2 ms',
      'new leader after 6 ms: b/store',
      'first write after 9 ms',
      'recovered after 300 ms'
    ])
    t.ok(isSettled(impact))
  }
)

t.test('the impact report lists the recovery milestones that were never reached', async t => {
  const impact = impactOf(election.slice(0, 1), null, kill, rejected)
  t.strictSame(reportLines(impact, ['kill-1']), [
    'not noticed: no election ran, and no node or workload was marked unhealthy',
    'no new leader',
    'no write succeeded in 5 s: connection refused',
    'not recovered after 5 s:',
    '  kill-1 is still active: `kabuki chaos heal kill-1` ends it',
    ...['  store has no leader', '  a is down']
  ])
  t.notOk(isSettled(impact))
})

t.test('the cluster counts as recovered only once the fault and all problems have ended', async t => {
  t.equal(
    impactOf([...election, restart, web(faultUs + 900 * ms, 0), web(faultUs + 950 * ms, 1)]).recoveredUs,
    faultUs + 950 * ms
  )
  t.equal(impactOf([], faultUs + 700 * ms).recoveredUs, faultUs + 700 * ms)
  t.equal(impactOf([], null).recoveredUs, undefined)
})

t.test('a pre-existing problem is ignored when judging recovery after a fault, but not after `heal`', async t => {
  const records = [web(9, 0), ...election, restart]
  const lines = ['recovered after 300 ms', 'problems that began before the fault:', '  StatefulSet web: 0 of 1 ready']
  t.strictSame(verdictLines(impactOf(records), []), lines)
  t.equal(impactOf(records, faultUs, { ...kill, deed: 'heal', isHarm: false }).recoveredUs, undefined)
})

t.test('recovery requires a successful write through the API, not only one to the store', async t => {
  const records = [...election, restart]
  t.equal(impactOf(records, faultUs, kill, rejected).recoveredUs, undefined)
  const late = impactOf(records, faultUs, kill, { ...rejected, atUs: faultUs + 800 * ms })
  t.strictSame(reportLines(late).slice(2), ['first write after 800 ms', 'recovered after 800 ms'])
})

t.test('the report omits milestones that do not apply to the fault', async t => {
  const state = { replicas: '1', readyPods: '0' }
  const lostPod = entries.write(faultUs + 20 * ms, 'StatefulSet.apps/default/web', ['readyPods', 'settled'], state, {
    from: 'a/statefulset-controller'
  })
  const linesOf = (target: string, isAffected: boolean): string[] =>
    milestoneLines(impactOf([lostPod], null, { ...kill, targets: target.split(' ') }, { ...written, isAffected }))
  t.strictSame(linesOf('a/apiserver', true), ['first write after 9 ms'])
  t.strictSame(linesOf('c/store', true), ['first write after 9 ms'])
  t.strictSame(linesOf('worker-1/kube-proxy', false), [])
  t.strictSame(linesOf('worker-1 a', false), [])
  t.strictSame(linesOf('pod/default/web-0', false), ['noticed after 20 ms'])
})

t.test('recovery is not reported until the record stream reaches the time of the fault', async t => {
  const tracker = new FaultImpactTracker()
  tracker.add([...before, killEntry, message(faultUs + 5_000 * ms, {})])
  t.equal(tracker.impactOf(kill, faultUs, { isAffected: false }, faultUs - ms).recoveredUs, undefined)
})

const actorFacts = (atUs: number, address: string, actor: string, facts: object): TraceRecord =>
  ({ what: 'actor', atUs, address, actor, thread: address, state: 'running', reason: '', facts }) as TraceRecord

t.test('failing requests delay the recovery until their count stops growing', async t => {
  const failing = (afterMs: number, failedRequests: number): TraceRecord =>
    actorFacts(faultUs + afterMs * ms, 'a/apiserver', 'apiserver', {
      failedRequests,
      failedCodes: '504',
      failedByFaults: ''
    })
  const records = [failing(100, 10), failing(1_100, 20), web(faultUs + 1_200 * ms, 1)]
  t.equal(impactOf(records).recoveredUs, undefined)
  const cleared = actorFacts(faultUs + 4_000 * ms, 'a/apiserver', 'apiserver', {})
  t.equal(impactOf([...records, cleared]).recoveredUs, faultUs + 1_200 * ms)
})

t.test('the cluster has not recovered while a container of a deleted pod runs', async t => {
  const pod = (atUs: number, uid: string): TraceRecord => {
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }
    const object = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { namespace: 'default', name: 'db-0', uid },
      spec: { nodeName: 'b' },
      status
    }
    return { what: 'object', atUs, revision: atUs, key: 'pods/default/db-0', object }
  }
  const container = (atUs: number, podUid: string, facts = {}): TraceRecord =>
    actorFacts(atUs, `a/container-${podUid}`, 'container', { pod: 'default/db-0', podUid, ...facts })
  const heal = { ...kill, isHarm: false }
  const problemsAfter = (...records: TraceRecord[]) => impactOf(records, faultUs, heal).problems.map(({ text }) => text)
  const running = [pod(10, 'old'), container(20, 'old')]
  const deleted = { ...pod(30, 'old'), object: null } as TraceRecord
  t.strictSame(problemsAfter(...running), [])
  t.strictSame(problemsAfter(container(20, 'old')), [], 'a pod that has not been loaded yet is not taken for deleted')
  t.strictSame(problemsAfter(...running, deleted), ['a still runs the deleted pod default/db-0'])
  t.equal(
    problemsAfter(container(20, 'old'), web(30, 1)).length,
    1,
    'a pod that was deleted before the recording began counts'
  )
  const replaced = [...running, pod(40, 'new'), container(50, 'new')]
  t.strictSame(problemsAfter(...replaced), ['a still runs the deleted pod default/db-0'])
  const exitUs = faultUs + 2_000 * ms
  t.equal(impactOf([...replaced, container(exitUs, 'old', { exited: true })], faultUs, heal).recoveredUs, exitUs)
})

t.test('the report shows the time of the cluster if the clock is advanced, and the JSON has both times', async t => {
  const clock = (atUs: number, aheadMs: number): TraceRecord => ({
    what: 'clock',
    atUs,
    clusterMs: atUs / ms + aheadMs,
    scale: 1
  })
  const impact = impactOf([
    clock(0, 0),
    ...election,
    clock(faultUs + 100 * ms, 60_000),
    restart,
    entries.component(restart.atUs, 'a/store', 'restarted')
  ])
  t.strictSame(reportLines(impact).slice(1), [
    'new leader after 6 ms: b/store',
    'first write after 9 ms',
    'recovered after 1 min'
  ])
  t.match(new FaultReportLines().next(impact, true).at(-1), /^ +1 min {2}a/)
  t.hasStrict(faultReportJson(impact), { allWellAfterMs: 300, clusterAllWellAfterMs: 60_300 })
})

t.test('a component that exits has noticed the fault, unless the fault killed it', async t => {
  const lease = 'Lease.coordination.k8s.io/kube-system/kube-scheduler'
  const noticedMs = (address: string): number => {
    const causes = [{ type: 'exit', address, withinMs: 1_000 }]
    const records = [
      actorFacts(9, 'a/scheduler', 'scheduler', { leader: true }),
      entries.component(faultUs + 11 * ms, address, 'exited', { reason: 'failed', causes }),
      entries.write(faultUs + 35 * ms, lease, ['holder'], { holder: 'b' }, { from: 'b/scheduler' })
    ]
    return (impactOf(records, null, { ...kill, targets: ['a'] }).noticedUs - faultUs) / ms
  }
  t.equal(noticedMs('a/scheduler'), 11)
  t.equal(noticedMs('a/store'), 35)
})

t.test('the times count from the entry of the fault, which follows its request', async t => {
  const impact = impactOf(election, null, { ...kill, atUs: faultUs - 40 * ms })
  t.equal(impact.fromUs, faultUs)
  t.match(new FaultReportLines().next(impact, true)[0], /^ +0 ms {2}You kill a's store$/)
})
