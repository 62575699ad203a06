// Experiments that show what probes see. They run in the simulator, with stand-ins and with real containers.

import type { ExperimentReport } from '../../../../../lib/tools/chaos/experiment/index.js'

export interface Scenario {
  readonly title: string
  readonly probes: readonly object[]
  readonly steps: readonly object[]
  /** A pattern that the probes' joined warnings must match. */
  readonly warnings?: RegExp
}

/** One web server on each node, behind a Service and a headless Service. */
export function manifestsOf(container: object, sidecars: readonly object[] = []): object[] {
  const labels = { app: 'web' }
  const template = {
    metadata: { labels },
    spec: { terminationGracePeriodSeconds: 1, containers: [...sidecars, { name: 'web', ...container }] }
  }
  const service = (name: string, spec: object) => ({
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name },
    spec: { selector: labels, ...spec }
  })
  return [
    {
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { name: 'web' },
      spec: { selector: { matchLabels: labels }, template }
    },
    service('web', { ports: [{ port: 80 }] }),
    service('headless', { clusterIP: 'None', ports: [{ port: 8080, targetPort: 80 }] })
  ]
}

export const problemsOf = ({ errors, checks }: ExperimentReport): string[] => [
  ...errors,
  ...checks.filter(({ result }) => result === 'failed').map(({ name, detail }) => `${name}: ${detail}`)
]

export const webProbe = { call: 'service/web', every: '50ms' }
export const halfSucceed = { answered: { atLeast: '25%', atMost: '75%' } }
export const fewSucceed = { answered: { atMost: '25%' } }
export const mostSucceed = { answered: { atLeast: '90%' } }
export const faultSteps = (action: string, target: string, options = {}): object[] => [
  { fault: { action, targets: [target], ...options } },
  { wait: '8s' }
]

/** These scenarios assume a cluster of two nodes. */
export const scenarios: readonly Scenario[] = [
  {
    title: 'calls to a partitioned node fail, and its own clients lose DNS',
    probes: [
      { ...webProbe, ...halfSucceed },
      { ...webProbe, node: 'worker-1', ...fewSucceed }
    ],
    steps: faultSteps('partition', 'worker-1'),
    warnings: /clients on worker-1 were hit/
  },
  {
    title: 'calls to a partitioned pod fail',
    probes: [{ ...webProbe, ...halfSucceed }],
    steps: faultSteps('partition', 'pod/web-*', { pick: 1 })
  },
  {
    title: 'a slow pod shows in the latency',
    probes: [{ ...webProbe, ...mostSucceed, latency: { p90: { atLeast: '150ms' } } }],
    steps: faultSteps('slow', 'pod/web-*', { pick: 1, by: '50ms' })
  },
  {
    title: 'a paused pod does not respond',
    probes: [
      { ...webProbe, ...halfSucceed },
      { ...webProbe, protocol: 'tcp' } // A TCP probe succeeds until the server's backlog is full.
    ],
    steps: faultSteps('pause', 'pod/web-*', { pick: 1 }),
    warnings: /still accepts TCP/
  },
  {
    title: 'a rollout without preStop gives a warning, or loses calls in the simulator',
    probes: [webProbe],
    steps: [
      { patch: 'daemonset/web', with: { spec: { template: { metadata: { labels: { version: 'two' } } } } } },
      { wait: { get: 'pods', selector: 'version=two', condition: 'Ready', count: 2 } }
    ],
    warnings: /without a preStop hook/
  },
  {
    title: 'a dead node loses about half of the calls',
    probes: [
      { ...webProbe, ...halfSucceed },
      { ...webProbe, protocol: 'tcp', ...halfSucceed },
      { ...webProbe, call: 'service/headless', ...halfSucceed },
      { ...webProbe, node: 'worker-1', ...fewSucceed }
    ],
    steps: faultSteps('kill', 'worker-1', { stayDown: true })
  }
]
