// Tests how the autoscaler calculates replicas from metrics, and how it limits the rate of scaling.

import t from 'tap'
import type { ApiClient } from '../../../../../lib/kubernetes/client/index.js'
import { type ApiResult, failed, ok, statusError } from '../../../../../lib/kubernetes/client/result.js'
import {
  explainRescale,
  holdOfAutoscaler
} from '../../../../../lib/kubernetes/controllers/autoscaler/autoscaler-reasons.js'
import { formatMetricFailure } from '../../../../../lib/kubernetes/controllers/autoscaler/format-metric-names-and-errors.js'
import {
  computeReplicasForMetric,
  type MetricProposal
} from '../../../../../lib/kubernetes/controllers/autoscaler/propose-replicas-from-metrics.js'
import {
  calculatePodRequests,
  MetricError,
  type ReplicaCalculatorInput,
  type ReplicaProposal,
  replicasForAverageValue,
  replicasForPerPodTarget,
  replicasForTotalValue,
  replicasForUtilization
} from '../../../../../lib/kubernetes/controllers/autoscaler/replica-calculator.js'
import {
  emptyScalingHistory,
  normalizeDesiredReplicas,
  recordScaleEvent,
  type ScalingHistory
} from '../../../../../lib/kubernetes/controllers/autoscaler/scaling-behavior.js'
import type {
  HorizontalPodAutoscaler,
  MetricAmount,
  MetricSpec,
  Pod
} from '../../../../../lib/kubernetes/kinds/index.js'
import type { Flow } from '../../../../../lib/runtime/actor/index.js'
import { ago, nowMs, pod } from './fixture-objects.js'

const tolerance = { up: 0.1, down: 0.1 }

/**
 * Builds the input of a replica calculation from a short notation for pods.
 * - `a300` is ready and uses 300m.
 * - `b` is ready and has no metrics.
 * - `c300u` is not ready yet.
 * - `d300x` is being deleted.
 * - `ep` is pending.
 */
function parseInput(text: string, isCpu = true): ReplicaCalculatorInput {
  const samples = new Map<string, { milli: number; atMs: number; windowMs: number }>()
  const pods = text
    .split(' ')
    .filter(Boolean)
    .map((token): Pod => {
      const {
        name = '',
        milli,
        traits = ''
      } = /^(?<name>[a-z])(?<milli>\d+)?(?<traits>[a-z]*)$/.exec(token)?.groups ?? {}
      if (milli !== undefined) samples.set(name, { milli: Number(milli), atMs: nowMs, windowMs: 30_000 })
      const phase = traits.includes('p') ? 'Pending' : 'Running'
      const basePod = pod(name, {
        phase,
        deleted: traits.includes('x'),
        ...(traits.includes('u') ? {} : { ready: 100 })
      })
      const containers = [{ name: 'c', image: 'i', resources: { requests: { cpu: '1' } } }]
      return { ...basePod, spec: { ...basePod.spec, containers }, status: { ...basePod.status, startTime: ago(120) } }
    })
  return { pods, current: pods.length, samples, tolerance, nowMs, isCpu }
}

const formatProposal = (calculate: () => ReplicaProposal): string => {
  try {
    const { replicas, milli, percent } = calculate()
    return `${replicas} ${milli}${percent === undefined ? '' : ` ${percent}%`}`
  } catch (error) {
    if (error instanceof MetricError) return error.message
    throw error
  }
}

t.test('the autoscaler calculates the desired replicas from metrics and targets', async t => {
  const requests = (input: ReplicaCalculatorInput) => calculatePodRequests(input.pods, 'cpu', undefined)
  const utilizationCases: [pods: string, percent: number, want: string][] = [
    ['a500 b500', 50, '2 500 50%'],
    ['a540 b540', 50, '2 540 54%'],
    ['a1000 b1000', 50, '4 1000 100%'],
    ['a100 b100 c100', 50, '1 100 10%'],
    ['a300 b700', 50, '2 500 50%'],
    ['a1000 b', 50, '2 1000 100%'],
    ['a1000 b1000 c', 50, '4 1000 100%'],
    ['a100 b', 50, '2 100 10%'],
    ['a100 b100 c100 d', 50, '3 100 10%'],
    ['a1000 b1000u', 50, '2 1000 100%'],
    ['a1000 bp', 50, '2 1000 100%'],
    ['a1000 b1000x', 50, '2 1000 100%'],
    ['a100u', 50, 'did not receive metrics for targeted pods (pods might be unready)'],
    ['', 50, 'no pods returned by selector while calculating replica count']
  ]
  for (const [pods, percent, want] of utilizationCases) {
    const input = parseInput(pods)
    // biome-ignore format: one thought
    t.equal(formatProposal(() => replicasForUtilization(input, percent, () => requests(input))), want, `pods "${pods}" with a target utilization of ${percent}%`)
  }
  const averageValueCases: [pods: string, target: number, want: string][] = [
    ['a10 b10', 10, '2 10'],
    ['a30 b10', 10, '4 20'],
    ['a5 b5 c5 d5', 10, '2 5'],
    ['a5 b5 c5 d', 10, '3 5'],
    ['a30u b10', 10, '4 20']
  ]
  // biome-ignore format: one thought
  for (const [pods, target, want] of averageValueCases) t.equal(formatProposal(() => replicasForAverageValue(parseInput(pods, false), target)), want, `pods "${pods}" with a target average of ${target}`)
  t.equal(
    formatProposal(() => replicasForTotalValue(parseInput('a b'), 300, 100)),
    '6 300'
  )
  t.equal(
    formatProposal(() => replicasForTotalValue(parseInput('a b'), 105, 100)),
    '2 105'
  )
  t.equal(
    formatProposal(() => replicasForTotalValue(parseInput(''), 250, 100)),
    '3 250',
    'a target with no pods can be scaled up'
  )
  t.equal(
    formatProposal(() => replicasForPerPodTarget(2, tolerance, 500, 100)),
    '5 250'
  )
  t.equal(
    formatProposal(() => replicasForPerPodTarget(5, tolerance, 510, 100)),
    '5 102'
  )
  t.throws(() => calculatePodRequests(parseInput('a').pods, 'memory', undefined), {
    message: 'missing request for memory in container c of Pod a'
  })
})

const autoscaler = (behavior?: HorizontalPodAutoscaler['spec']['behavior']): HorizontalPodAutoscaler => ({
  apiVersion: 'autoscaling/v2',
  kind: 'HorizontalPodAutoscaler',
  metadata: { name: 'h' },
  spec: {
    minReplicas: 2,
    maxReplicas: 20,
    scaleTargetRef: { kind: 'D', name: 'd' },
    ...(behavior === undefined ? {} : { behavior })
  }
})

t.test('stabilization windows and scaling policies limit how fast the replicas change', async t => {
  const historyOf = (...recommended: [replicas: number, secondsAgo: number][]): ScalingHistory => ({
    ...emptyScalingHistory,
    recommendations: recommended.map(([replicas, seconds]) => ({ replicas, atMs: nowMs - seconds * 1000 }))
  })
  const pods = (value: number, periodSeconds = 60) => ({ type: 'Pods', value, periodSeconds })
  const percent = (value: number, periodSeconds = 60) => ({ type: 'Percent', value, periodSeconds })
  const up = (...policies: ReturnType<typeof pods>[]) => ({
    scaleUp: { selectPolicy: 'Max', stabilizationWindowSeconds: 0, policies }
  })
  const down = (seconds: number, ...policies: ReturnType<typeof pods>[]) => ({
    ...up(percent(100)),
    scaleDown: { selectPolicy: 'Max', stabilizationWindowSeconds: seconds, policies }
  })
  type Behavior = HorizontalPodAutoscaler['spec']['behavior']
  const table: [
    what: string,
    Behavior,
    current: number,
    desired: number,
    ScalingHistory,
    replicas: number,
    able: string,
    limited: string
  ][] = [
    [
      'the replicas already match the recommendation',
      undefined,
      5,
      5,
      emptyScalingHistory,
      5,
      'ReadyForNewScale',
      'DesiredWithinRange'
    ],
    ['up', undefined, 5, 9, emptyScalingHistory, 9, 'ReadyForNewScale', 'DesiredWithinRange'],
    [
      'by default the replicas at most double',
      undefined,
      5,
      15,
      emptyScalingHistory,
      10,
      'ReadyForNewScale',
      'ScaleUpLimit'
    ],
    [
      'the default scale-up limit is at least four',
      undefined,
      2,
      9,
      emptyScalingHistory,
      4,
      'ReadyForNewScale',
      'ScaleUpLimit'
    ],
    ['maxReplicas caps the result', undefined, 15, 25, emptyScalingHistory, 20, 'ReadyForNewScale', 'TooManyReplicas'],
    ['minReplicas is the lower bound', undefined, 3, 1, emptyScalingHistory, 2, 'ReadyForNewScale', 'TooFewReplicas'],
    [
      'scaling down waits for five minutes',
      undefined,
      9,
      3,
      historyOf([9, 200]),
      9,
      'ScaleDownStabilized',
      'DesiredWithinRange'
    ],
    [
      'scaling down proceeds after five minutes',
      undefined,
      9,
      3,
      historyOf([9, 301]),
      3,
      'ReadyForNewScale',
      'DesiredWithinRange'
    ],
    [
      'a policy limits scaling up to two pods a minute',
      up(pods(2)),
      5,
      9,
      emptyScalingHistory,
      7,
      'ReadyForNewScale',
      'ScaleUpLimit'
    ],
    [
      'the policy that allows more pods wins',
      up(pods(2), percent(60)),
      5,
      9,
      emptyScalingHistory,
      8,
      'ReadyForNewScale',
      'ScaleUpLimit'
    ],
    [
      'pods added within the period count against the limit',
      up(pods(2)),
      7,
      9,
      recordScaleEvent(emptyScalingHistory, 2, nowMs - 30_000),
      7,
      'ReadyForNewScale',
      'ScaleUpLimit'
    ],
    [
      'pods added before the period do not count',
      up(pods(2)),
      7,
      9,
      recordScaleEvent(emptyScalingHistory, 2, nowMs - 61_000),
      9,
      'ReadyForNewScale',
      'DesiredWithinRange'
    ],
    [
      'scaling down is immediate without a stabilization window',
      down(0, percent(100)),
      9,
      3,
      historyOf([9, 10]),
      3,
      'ReadyForNewScale',
      'DesiredWithinRange'
    ],
    [
      'a policy limits scaling down to 50%',
      down(0, percent(50)),
      10,
      3,
      emptyScalingHistory,
      5,
      'ReadyForNewScale',
      'ScaleDownLimit'
    ],
    [
      'scaling down uses the highest recommendation in the window',
      down(60, percent(100)),
      9,
      3,
      historyOf([8, 10]),
      8,
      'ScaleDownStabilized',
      'DesiredWithinRange'
    ],
    [
      'selectPolicy Disabled prevents scaling down',
      { ...up(), scaleDown: { selectPolicy: 'Disabled' } },
      9,
      3,
      emptyScalingHistory,
      9,
      'ReadyForNewScale',
      'ScaleDownLimit'
    ],
    [
      'scaling up uses the lowest recommendation in the window',
      { scaleUp: { selectPolicy: 'Max', stabilizationWindowSeconds: 60, policies: [percent(100)] } },
      5,
      9,
      historyOf([6, 30]),
      6,
      'ScaleUpStabilized',
      'DesiredWithinRange'
    ]
  ]
  for (const [title, behavior, current, desired, history, replicas, ableToScaleReason, scalingLimitedReason] of table) {
    const result = normalizeDesiredReplicas(autoscaler(behavior), current, desired, history, nowMs)
    t.strictSame(
      [result.replicas, result.ableToScale.reason, result.scalingLimited.reason],
      [replicas, ableToScaleReason, scalingLimitedReason],
      title
    )
  }
})

type Responses = Readonly<Record<string, unknown>>

/**
 * Returns a client that looks up its responses by path, ignoring the query. A number stands for an error with that
 * status code whose body is plain text instead of a Status.
 */
const fakeClient = (responses: Responses): ApiClient => {
  // biome-ignore lint/correctness/useYield: it answers at once.
  const call = function* (_: string, path: string): Flow<ApiResult<unknown>> {
    const response = responses[path.split('?')[0] ?? ''] ?? 404
    return typeof response === 'number' ? failed(statusError(response, 'text')) : ok(response)
  }
  return { call } as unknown as ApiClient
}

t.test('the autoscaler reports the expected name or error message for each type of metric', async t => {
  const resourceMetric = (name: string, target: MetricAmount): MetricSpec => ({
    type: 'Resource',
    resource: { name, target }
  })
  const queue = { name: 'queue', selector: { matchLabels: { b: '2', a: '1' } } }
  const external = (target: MetricAmount): MetricSpec => ({ type: 'External', external: { metric: queue, target } })
  const object = (target: MetricAmount): MetricSpec => ({
    type: 'Object',
    object: {
      describedObject: { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name: 'main' },
      metric: { name: 'rps' },
      target
    }
  })
  const custom = '/apis/custom.metrics.k8s.io'
  const served: Responses = { [custom]: { versions: [{ version: 'v1beta1' }] } }
  const items = { items: [{ value: '30' }] }
  const goSelectorText =
    '&LabelSelector{MatchLabels:map[string]string{a: 1,b: 2,},MatchExpressions:[]LabelSelectorRequirement{},}'
  const notFoundMessage = 'the server could not find the requested resource'
  const table: [MetricSpec, Responses, want: string][] = [
    [
      resourceMetric('cpu', { averageUtilization: 50 }),
      {},
      `failed to get cpu resource metric value: failed to get cpu utilization: unable to get metrics for resource cpu: unable to fetch metrics from resource metrics API: ${notFoundMessage} (get pods.metrics.k8s.io)`
    ],
    [
      resourceMetric('memory', { averageValue: '1Gi' }),
      { '/apis/metrics.k8s.io/v1beta1/namespaces/shop/pods': { items: [] } },
      'failed to get memory resource metric value: failed to get memory usage: unable to get metrics for resource memory: no metrics returned from resource metrics API'
    ],
    [
      { type: 'Pods', pods: { metric: { name: 'rps' }, target: { averageValue: '1' } } },
      {},
      'failed to get pods metric value: unable to get metric rps: unable to fetch metrics from custom metrics API: no custom metrics API (custom.metrics.k8s.io) registered'
    ],
    [
      object({ value: '10' }),
      served,
      `failed to get object metric value: unable to get metric rps: Ingress on shop main/unable to fetch metrics from custom metrics API: ${notFoundMessage} (get ingresses.networking.k8s.io.custom.metrics.k8s.io)`
    ],
    [
      external({ value: '10' }),
      { '/apis/external.metrics.k8s.io/v1beta1/namespaces/shop/queue': 503 },
      `failed to get queue external metric value: failed to get external metric queue: unable to get external metric shop/queue/${goSelectorText}: unable to fetch metrics from external metrics API: the server is currently unable to handle the request (get queue.external.metrics.k8s.io)`
    ],
    [
      external({ value: '10' }),
      { '/apis/external.metrics.k8s.io/v1beta1/namespaces/shop/queue': items },
      `3 external metric queue(${goSelectorText})`
    ],
    [
      object({ value: '10' }),
      { ...served, [`${custom}/v1beta1/namespaces/shop/ingresses.networking.k8s.io/main/rps`]: items },
      '3 Ingress metric rps'
    ],
    [
      object({ averageValue: '10' }),
      { ...served, [`${custom}/v1beta1/namespaces/shop/ingresses.networking.k8s.io/main/rps`]: items },
      '3 external metric rps(nil)'
    ]
  ]
  const target = {
    ...parseInput('a'),
    autoscaler: { ...autoscaler(), metadata: { name: 'h', namespace: 'shop' } },
    selector: 'app=a',
    replicas: 1,
    statusReplicas: 1
  }
  for (const [spec, responses, want] of table) {
    let actual: string
    try {
      const { value: result } = computeReplicasForMetric(fakeClient(responses), target, spec).next()
      actual = `${(result as MetricProposal).replicas} ${(result as MetricProposal).name}`
    } catch (error) {
      if (!(error instanceof MetricError)) throw error
      actual = formatMetricFailure(spec, error.message)
    }
    t.equal(actual, want)
  }
})

const cpuAt = (percent: number, replicas: number, stabilized = replicas, podCount?: number) => ({
  metric: { type: 'Resource', resource: { name: 'cpu', target: { type: 'Utilization', averageUtilization: 50 } } },
  status: { type: 'Resource', resource: { name: 'cpu', current: { averageUtilization: percent } } },
  replicas,
  stabilized,
  podCount
})

t.test('the reason for scaling has every rule that changed the count of the metric', async t => {
  const table = [
    [2, 4, cpuAt(100, 4), 'cpu was at 100% with a target of 50%'],
    [10, 4, cpuAt(100, 4, 4, 2), 'cpu was at 100% with a target of 50%, counting 2 pods'],
    [
      2,
      4,
      cpuAt(250, 10),
      'cpu was at 250% with a target of 50%, which asked for 10 replicas, but its rate limit allowed no larger step'
    ],
    [
      15,
      20,
      cpuAt(100, 30),
      'cpu was at 100% with a target of 50%, which asked for 30 replicas, but its maxReplicas was 20'
    ],
    [5, 2, cpuAt(5, 1), 'cpu was at 5% with a target of 50%, which asked for 1 replica, but its minReplicas was 2'],
    [
      0,
      2,
      cpuAt(0, 0),
      'its minReplicas was 2, although cpu was at 0% with a target of 50%, which asked for 0 replicas'
    ],
    [
      8,
      6,
      cpuAt(25, 4, 6),
      'cpu was at 25% with a target of 50%, which asked for 4 replicas, but its stabilization window had an earlier recommendation of 6 replicas'
    ],
    [30, 20, undefined, 'HorizontalPodAutoscaler h had a maxReplicas of 20']
  ] as const
  for (const [current, replicas, recommendation, want] of table) {
    const scale = { apiVersion: 'autoscaling/v1', kind: 'Scale', metadata: {}, spec: { replicas: current } }
    t.equal(explainRescale(autoscaler(), scale, replicas, recommendation).reason, want)
  }
  t.equal(replicasForAverageValue({ ...parseInput('a100 b100'), current: 10 }, 50).podCount, 2)
})

t.test('an autoscaler that does not scale names the rule that holds it back', async t => {
  const table = [
    [undefined, 4, cpuAt(52, 4), 'keeps D d at 4 replicas, which is what cpu asks for with a target of 50%'],
    [undefined, 20, cpuAt(100, 40), 'keeps D d at its maxReplicas, although the metrics ask for more'],
    [undefined, 20, cpuAt(5, 2, 40), 'does not scale D d down until its stabilization window has passed'],
    [undefined, 2, cpuAt(5, 1, 2), 'keeps D d at its minReplicas, although the metrics ask for fewer'],
    [undefined, 4, cpuAt(250, 10), 'scales D d up in steps, because of its rate limit'],
    [
      { scaleDown: { selectPolicy: 'Disabled' } },
      8,
      cpuAt(25, 4),
      'does not scale D d down, because the selectPolicy for that is Disabled'
    ]
  ] as const
  for (const [behavior, replicas, recommendation, want] of table)
    t.equal(holdOfAutoscaler(autoscaler(behavior), replicas, recommendation).text, want)
})
