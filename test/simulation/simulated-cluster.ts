// A whole cluster in the simulator, as a client sees it while things fail. The tests in this folder expect what
// Kubernetes 1.34 does.

import { SimulatedHost } from '../../lib/hosts/simulator/experiment/simulated-cluster-adapter.js'
import { clusterActors } from '../../lib/hosts/simulator/node/cluster-seed.js'
import { problemsOf } from '../../lib/kubernetes/health/index.js'
import { ask } from '../../lib/runtime/actor/index.js'
import type { HistoryRecord } from '../../lib/runtime/trace/index.js'

export const inDefault = '/api/v1/namespaces/default'
const requestTimeoutMs = 90_000

export const conditionOf = (object, type: string) =>
  object.status?.conditions?.find(condition => condition.type === type)?.status

export class Cluster {
  readonly host: SimulatedHost
  readonly world

  constructor(cluster: object, seed = 1, onHistory?: (record: HistoryRecord) => void) {
    this.host = new SimulatedHost({ cluster }, { cast: clusterActors, seed, onHistory })
    this.world = this.host.cluster.world
    this.host.start()
  }

  wait(seconds: number): void {
    this.world.run(this.world.nowMs + seconds * 1000)
  }

  /** Polls twice a second, and returns how many seconds have passed. */
  until(description: string, isTrue: () => unknown, limitS = 120): number {
    const startedMs = this.world.nowMs
    while (!isTrue()) {
      if (this.world.nowMs - startedMs > limitS * 1000) throw new Error(`not in ${limitS} s: ${description}`)
      this.wait(0.5)
    }
    return (this.world.nowMs - startedMs) / 1000
  }

  resultOf(pending) {
    if (!this.world.runUntil(() => pending.done, this.world.nowMs + 2 * requestTimeoutMs))
      throw new Error('there is no result')
    if (pending.error !== undefined) throw new Error(pending.error)
    return pending.value
  }

  inject(action: string, targets: string | string[], options = {}) {
    return this.resultOf(this.host.inject({ action, targets: [targets].flat(), ...options }))
  }

  advanceClock(seconds: number): void {
    this.host.passTime(seconds * 1000)
    this.wait(seconds)
  }

  /** Sends one request to one API server, without retries. */
  send(method: string, path: string, body?: object, apiserver = 'control-0/apiserver') {
    const startedMs = this.world.nowMs
    const request = { method, path, ...(body && { body: Buffer.from(JSON.stringify(body)) }) }
    const outcome = this.resultOf(this.world.client.run(() => ask(apiserver, requestTimeoutMs, 'request', request)))
    if (!outcome.ok) throw new Error(`${apiserver} did not respond: ${outcome.error.code}`)
    const seconds = Math.round((this.world.nowMs - startedMs) / 1000)
    return { status: outcome.value.status, text: Buffer.from(outcome.value.body).toString(), seconds }
  }

  /** Returns the API client's result. */
  try(method: string, path: string, body?: object) {
    const contentType = method === 'PATCH' ? 'application/merge-patch+json' : undefined
    return this.resultOf(this.host.request({ method, path, body, contentType }, requestTimeoutMs))
  }

  request(method: string, path: string, body?: object) {
    const result = this.try(method, path, body)
    if (!result.ok) throw new Error(`${method} ${path}: ${result.error.message}`)
    return result.value
  }

  get(path: string) {
    return this.request('GET', path)
  }

  createPod(name: string, spec = {}) {
    return this.request('POST', `${inDefault}/pods`, podOf(name, spec))
  }

  runPod(name: string, spec = {}): void {
    this.createPod(name, spec)
    this.until(`${name} is ready`, () => conditionOf(this.get(`${inDefault}/pods/${name}`), 'Ready') === 'True')
  }

  nodeStatus(name: string): string {
    return conditionOf(this.get(`/api/v1/nodes/${name}`), 'Ready')
  }
}

export const podOf = (name: string, spec = {}) => ({
  metadata: { name },
  spec: { containers: [{ name: 'main', image: 'nginx' }], ...spec }
})

const configurationsOf = (kind: string): string => `/apis/admissionregistration.k8s.io/v1/${kind}webhookconfigurations`

/** Adds a webhook whose Service does not exist, so that every write to these resources fails. */
export function addDeadWebhook(cluster: Cluster, resources: readonly string[], kind = 'validating'): void {
  const webhook = {
    name: 'dead.example.com',
    clientConfig: { service: { namespace: 'default', name: 'dead' } },
    rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: ['*'], resources }],
    admissionReviewVersions: ['v1'],
    sideEffects: 'None'
  }
  cluster.request('POST', configurationsOf(kind), { metadata: { name: 'dead' }, webhooks: [webhook] })
}

export function removeDeadWebhook(cluster: Cluster, kind = 'validating'): void {
  cluster.request('DELETE', `${configurationsOf(kind)}/dead`)
}

/** Returns a function that lists the problems that `kabuki status` finds in the API server's facts. */
export function followApiServerProblems(cluster: Cluster) {
  const address = 'control-0/apiserver'
  let facts = {}
  cluster.world.trace.actorListener = {
    onActorExited: () => undefined,
    onFactsPublished(publisher, published) {
      if (publisher === address) facts = published
    }
  }
  return () =>
    problemsOf({
      components: [{ address, actor: 'apiserver', state: 'running', facts }],
      cuts: [],
      slowMs: {},
      objects: []
    })
}
