// Tests what each meter reports for a given series of events, on a clock that the test moves.

import t from 'tap'
import { WorkQueue } from '../../../../lib/kubernetes/client/work-queue.js'
import { ApiRequestMeter } from '../../../../lib/observability/monitoring/api-request-meter.js'
import { PeerProber } from '../../../../lib/observability/monitoring/peer-prober.js'
import { SchedulingMeter } from '../../../../lib/observability/monitoring/scheduling-meter.js'
import { StoreRequestMeter } from '../../../../lib/observability/monitoring/store-request-meter.js'
import { WorkQueueMeter } from '../../../../lib/observability/monitoring/work-queue-meter.js'
import {
  DurationHistogram,
  exponentialBounds,
  formatFamilies,
  type MetricFamily
} from '../../../../lib/runtime/std/index.js'

const message = (fields: object) => ({
  kind: 'ask',
  from: 'a/apiserver',
  to: 'a/apiserver',
  incarnation: 1,
  id: 1,
  type: '',
  body: undefined,
  count: 5_000,
  ...fields
})
/** Returns the samples that are not 0, without buckets. */
const linesOf = (families: readonly MetricFamily[]): string[] =>
  formatFamilies(families)
    .split('\n')
    .filter(line => !/^#|_bucket| 0$|^$/.test(line))

t.test('the bounds of buckets are spelled as Go spells them', async t => {
  const labelsOf = (bounds: number[]) =>
    new DurationHistogram(bounds).samples({}).flatMap(({ labels }) => labels.le ?? [])
  t.strictSame(labelsOf(exponentialBounds(1e-8, 10, 6)), [
    '1e-08',
    '1e-07',
    '1e-06',
    '9.999999999999999e-06',
    '9.999999999999999e-05',
    '0.001',
    '+Inf'
  ])
  t.strictSame(labelsOf([0, 0.0001, 1, 604_800, 2_592_000]), ['0', '0.0001', '1', '604800', '2.592e+06', '+Inf'])
})

t.test('a store request ends with the gRPC code of its result, and only a lost write is a failed proposal', async t => {
  const fail = (code: string) => meter => meter.sent(message({ kind: 'failure', body: { code, detail: '' } }))
  const cancel = meter => meter.arrived(message({ kind: 'cancel' }))
  const rows = [
    ['txn', 250, meter => meter.sent(message({ kind: 'answer' })), 'OK Txn 0.25 0'],
    ['txn', 250, fail('no leader'), 'Unavailable Txn 0.25 1'],
    ['txn', 250, fail('over quota'), 'ResourceExhausted Txn 0.25 0'],
    ['range', 250, fail('compacted'), 'OutOfRange Range 0.25 0'],
    ['revision', 250, fail('no leader'), 'Unavailable Range 0.25 0'],
    ['txn', 250, cancel, 'Canceled Txn 0.25 1'],
    ['txn', 4_990, cancel, 'DeadlineExceeded Txn 4.99 1'],
    ['txn', 5_000, meter => meter.expire(), 'DeadlineExceeded Txn 5 1']
  ] as const
  for (const [type, afterMs, end, expected] of rows) {
    const clock = { nowMs: 1_000 }
    const meter = new StoreRequestMeter(clock)
    meter.arrived(message({ type }))
    meter.expire()
    clock.nowMs += afterMs
    end(meter)
    end(meter) // A request ends only once.
    const [, handled, durations, failed] = meter.families()
    const ended = handled.samples
      .filter(({ value }) => value > 0)
      .map(({ labels, value }) => [value, labels.grpc_code, labels.grpc_method])
    const seconds = durations.samples.find(({ suffix }) => suffix === '_sum').value
    t.equal([...ended.flat(), seconds, failed.samples[0].value].join(' '), `1 ${expected}`)
  }
})

t.test('a request that one member forwards to another is not counted again', async t => {
  const meter = new StoreRequestMeter({ nowMs: 0 })
  meter.arrived(message({ type: 'range', from: 'b/store' }))
  meter.sent(message({ kind: 'answer', to: 'b/store' }))
  t.strictSame(linesOf(meter.families()), [])
})

t.test('a round trip excludes the wait at the peer, and a probe without a reply is a failure', async t => {
  const clock = { nowMs: 0 }
  const peerClock = { nowMs: 70_000 }
  const prober = new PeerProber(clock, peer => peer)
  const peer = new PeerProber(peerClock, peer => peer)
  const probe = prober.startRound(['near', 'dead'])
  peer.arrived(message({ kind: 'tell', type: 'probe', body: probe }))
  peerClock.nowMs += 700
  clock.nowMs += 900
  const reply = message({ kind: 'tell', type: 'probed', from: 'near', body: peer.replyTo(probe) })
  prober.arrived(reply)
  prober.arrived(reply)
  clock.nowMs = 15_000
  prober.startRound([])
  t.strictSame(linesOf(prober.families()), [
    'etcd_network_peer_round_trip_time_seconds_sum{To="near"} 0.2',
    'etcd_network_peer_round_trip_time_seconds_count{To="near"} 1',
    'etcd_network_peer_sent_failures_total{To="dead"} 1'
  ])
})

t.test('a request to the API is counted by its status, or as an error if it has none', async t => {
  const meter = new ApiRequestMeter()
  for (const id of [1, 2, 3, 4, 5]) meter.sent(message({ id, type: 'request', body: { method: 'PUT' } }))
  meter.arrived(message({ id: 1, kind: 'answer', body: { status: 409 } }))
  meter.arrived(message({ id: 2, kind: 'failure' }))
  meter.sent(message({ id: 3, kind: 'cancel' }))
  meter.arrived(message({ id: 9, kind: 'answer' }))
  meter.arrived(message({ id: 0, kind: 'lost' }))
  t.strictSame(meter.samples(), [
    { labels: { code: '409', host: 'a', method: 'PUT' }, value: 1 },
    { labels: { code: '<error>', host: 'a', method: 'PUT' }, value: 4 }
  ])
})

t.test('a work queue reports its waiting keys, its work and its retries', async t => {
  const clock = { nowMs: 0, clusterMs: 0 }
  const meter = new WorkQueueMeter(clock, 'job')
  const queue = new WorkQueue(clock)
  queue.observer = meter.createObserver()
  for (const key of ['a', 'a', 'b', 'c']) queue.add(key)
  clock.nowMs = 1_000
  for (const _ of [1, 2, 3]) queue.take()
  queue.add('b')
  clock.nowMs = 4_000
  queue.done('a')
  queue.addRateLimited('a')
  t.strictSame(
    linesOf(meter.families()).map(line => line.replace(/^workqueue_|\{name="job"\}/g, '')),
    [
      'adds_total 4',
      'depth 1',
      'longest_running_processor_seconds 3',
      'queue_duration_seconds_sum 3',
      'queue_duration_seconds_count 3',
      'retries_total 1',
      'unfinished_work_seconds 6',
      'work_duration_seconds_sum 3',
      'work_duration_seconds_count 1'
    ]
  )
})

t.test(
  'each scheduling attempt is timed with its extenders and its binding, and the pod from its first attempt',
  async t => {
    const clock = { nowMs: 0 }
    const pod = { uid: 'a', pod: { spec: {} } }
    const queued = { attempts: 0 }
    const counts = { ready: 1, backOff: 2, errorBackOff: 3, unschedulable: 4, gated: 6, taken: 7 }
    const meter = new SchedulingMeter(clock, { get: () => queued, counts: () => counts })
    for (const steps of [['unschedulable'], ['bind', 'failed'], ['whichNode', 'bind', 'bound']]) {
      queued.attempts++
      meter.searching()
      for (const step of steps) {
        clock.nowMs += 1_000
        if (step === 'failed' || step === 'bound') meter[step](pod)
        else meter.decided({ kind: step, pod })
      }
      clock.nowMs += 10_000
    }
    t.strictSame(
      linesOf(meter.families())
        .filter(line => !line.includes('_count'))
        .map(line => line.replace(/^scheduler_|profile="default-scheduler",/g, '')),
      [
        'pending_pods{queue="active"} 1',
        'pending_pods{queue="backoff"} 5',
        'pending_pods{queue="gated"} 6',
        'pending_pods{queue="unschedulable"} 4',
        'pod_scheduling_sli_duration_seconds_sum{attempts="3"} 26',
        'schedule_attempts_total{result="unschedulable"} 1',
        'schedule_attempts_total{result="error"} 1',
        'schedule_attempts_total{result="scheduled"} 1',
        'scheduling_algorithm_duration_seconds_sum 4',
        'scheduling_attempt_duration_seconds_sum{result="unschedulable"} 1',
        'scheduling_attempt_duration_seconds_sum{result="error"} 2',
        'scheduling_attempt_duration_seconds_sum{result="scheduled"} 3'
      ]
    )
  }
)
