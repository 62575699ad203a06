// The objects of one timed operation. They have a namespace and nodes of their own.

import type { Probes } from '../faults/experiment.js'
import { isReady } from '../faults/experiments/objects.js'
import { mirror } from './mirror.js'
import { type PlayedNodes, playedTaint } from './played-nodes.js'

/** Operations up to this size run on the cluster's own kubelets, unless they change nodes. */
const realSizeMax = 8
const requestsInFlightMax = 8
const collections = {
  Deployment: ['/apis/apps/v1', 'deployments'],
  ReplicaSet: ['/apis/apps/v1', 'replicasets'],
  StatefulSet: ['/apis/apps/v1', 'statefulsets'],
  DaemonSet: ['/apis/apps/v1', 'daemonsets'],
  Job: ['/apis/batch/v1', 'jobs'],
  PodDisruptionBudget: ['/apis/policy/v1', 'poddisruptionbudgets'],
  EndpointSlice: ['/apis/discovery.k8s.io/v1', 'endpointslices'],
  Pod: ['/api/v1', 'pods'],
  ConfigMap: ['/api/v1', 'configmaps'],
  Service: ['/api/v1', 'services']
}

export class Subject {
  readonly probe: Probes
  readonly name: string
  readonly kind: string
  readonly size: number
  readonly nodes: string[] = []
  pods: () => any[]
  readonly #played: PlayedNodes

  constructor(probe: Probes, played: PlayedNodes, name: string, { kind, size }) {
    this.probe = probe
    this.#played = played
    this.name = name
    this.kind = kind
    this.size = size
  }

  async createNamespace(): Promise<void> {
    const path = `/api/v1/namespaces/${this.name}/serviceaccounts/default`
    await this.probe.request('POST', '/api/v1/namespaces', { metadata: { name: this.name } })
    await this.probe.require('the namespace has its account', () => this.probe.get(path))
    this.pods = await mirror(this.probe, this.pathOf('Pod'), pod => this.#played.onPodChange(pod))
  }

  /** Adds the played nodes that the pods need, if the cluster's own will not do. */
  async prepareNodes(): Promise<void> {
    if (this.kind === 'DaemonSet') await this.addNodes(this.size)
    else if (this.size > realSizeMax) await this.addNodes(2)
  }

  async addNodes(count: number): Promise<void> {
    const names = Array.from({ length: count }, (_, index) => `${this.name}-${this.nodes.length + index}`)
    this.nodes.push(...names)
    await this.repeat(count, index => this.#played.add(names[index], { operation: this.name }))
    await this.probe.require('the nodes accept pods', async () => {
      const nodes = await this.probe.list(`/api/v1/nodes?labelSelector=operation%3D${this.name}`)
      return nodes.length === this.nodes.length && nodes.every(({ spec }) => !/not-ready/.test(JSON.stringify(spec)))
    })
  }

  pathOf(kind = this.kind): string {
    const [prefix, plural] = collections[kind]
    return `${prefix}/namespaces/${this.name}/${plural}`
  }

  /** Calls `request` with each index, a few at a time. */
  async repeat(count: number, request: (index: number) => Promise<unknown>): Promise<void> {
    let next = 0
    const work = async () => {
      while (next < count) await request(next++)
    }
    await Promise.all(Array.from({ length: requestsInFlightMax }, work))
  }

  /** Creates `count` pods, through a workload of the subject's kind or directly. */
  async createPods(count = this.size): Promise<void> {
    const create = (body: object) => this.probe.request('POST', this.pathOf(), body)
    const template = { metadata: { labels: { app: 'web' } }, spec: this.#podSpec() }
    if (this.kind === 'Pod')
      return this.repeat(count, index => create({ ...template, metadata: { ...template.metadata, name: `p${index}` } }))
    const selector = { matchLabels: template.metadata.labels }
    const specs = {
      Job: { completions: count, parallelism: count },
      DaemonSet: { selector },
      StatefulSet: { selector, replicas: count, podManagementPolicy: 'Parallel' }
    }
    await create({
      metadata: { name: 'web' },
      spec: { template, ...(specs[this.kind] ?? { selector, replicas: count }) }
    })
  }

  async startPods(count = this.size): Promise<void> {
    await this.createPods(count)
    await this.probe.require('the pods have started', () => this.hasPods(count))
  }

  /** Whether there are exactly `count` pods, and all of them are ready or finished, and pass the filter. */
  hasPods(count: number, filter = (_pod): boolean => true): boolean {
    const isUp = pod => (isReady(pod) || pod.status.phase === 'Succeeded') && !pod.metadata.deletionTimestamp
    return this.pods().length === count && this.pods().every(pod => isUp(pod) && filter(pod))
  }

  patch(body: object): Promise<unknown> {
    return this.probe.request('PATCH', `${this.pathOf()}/web`, body)
  }

  #podSpec(): object {
    const { shellImage, webImage } = this.probe.plane
    const placement = this.nodes.length > 0 && {
      nodeSelector: { operation: this.name },
      tolerations: [{ key: playedTaint.key, operator: 'Exists' }]
    }
    if (this.kind !== 'Job') return { containers: [{ name: 'web', image: webImage }], ...placement }
    return { containers: [{ name: 'job', image: shellImage, command: ['true'] }], restartPolicy: 'Never', ...placement }
  }
}
