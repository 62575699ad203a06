// A test fixture that runs one node and a fake API server in the simulator.

import { container } from '../../../../actors/container.js'
import { containers } from '../../../../actors/containers.js'
import { type KubeletArgs, type KubeletProtocol, kubelet } from '../../../../actors/kubelet.js'
import { type ShimArgs, shim } from '../../../../actors/shim.js'
import { simulatedShim } from '../../../../actors/simulated-shim.js'
import { supervisorOf } from '../../../../actors/supervisor.js'
import { simulatedPodDisks } from '../../../../lib/containers/runtime/index.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import type { ApiRef, ApiRequest } from '../../../../lib/kubernetes/client/index.js'
import type { ContainerStatus, Event, Pod, PodSpec } from '../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import type { AnyActor, Ref } from '../../../../lib/runtime/actor/index.js'
import { type SimPortFactory, World } from '../../../../lib/runtime/sim/index.js'
import { fakeApi } from './fake-api.js'
import { simulatedPorts } from './fake-network-and-shell.js'

export const apiAddress = 'control-0/apiserver' as ApiRef
export const kubeletAddress = 'worker-1/kubelet' as Ref<KubeletProtocol>

export const containersAddress = 'worker-1/containers'
export const shimAddress = 'worker-1/shim'

const encoder = new TextEncoder()
const decoder = new TextDecoder()

export interface ClusterOptions {
  readonly seed?: number
  readonly args?: Partial<KubeletArgs>
  readonly containers?: ShimArgs
  readonly ports?: Readonly<Record<string, SimPortFactory>>
  /** The actor to run at `worker-1/runc`. */
  readonly runc?: AnyActor
}

const actors: Readonly<Record<string, AnyActor>> = {
  kubelet: kubelet as AnyActor,
  containers: containers as AnyActor,
  shim: shim as AnyActor,
  'simulated-shim': simulatedShim as AnyActor,
  container: container as AnyActor
}

export class Cluster {
  readonly world: World

  constructor({
    seed = 1,
    args = {},
    containers: containersArgs = {},
    ports = simulatedPorts().ports,
    runc
  }: ClusterOptions = {}) {
    const isSimulated = args.runtime === 'simulated'
    const disk = isSimulated && { 'pod-disk': simulatedPodDisks() }
    this.world = new World({ seed, ports: { ...storePorts, ...ports, ...disk } })
    const placement = { thread: shimAddress, ...((!isSimulated || args.hasRuntimeOnDemand) && { onDemand: true }) }
    this.world.start(apiAddress, fakeApi as AnyActor)
    this.world.run(100)
    const kubeletArgs: KubeletArgs = { node: 'worker-1', podPrefix: '127.9.2', apiservers: [apiAddress], ...args }
    const children = [
      { address: kubeletAddress, actor: 'kubelet', args: kubeletArgs, thread: kubeletAddress, countsRestarts: true },
      {
        address: shimAddress,
        actor: isSimulated ? 'simulated-shim' : 'shim',
        args: { cpu: { cores: 8, isFree: true }, ...containersArgs },
        ...placement
      },
      { address: containersAddress, actor: 'containers', args: {}, ...placement },
      { address: 'worker-1/runc', actor: 'runc', args: {}, thread: 'worker-1/runc', onDemand: true as const }
    ]
    this.world.start('root/worker-1', supervisorOf(name => (actors[name] ?? runc) as AnyActor) as AnyActor, {
      children
    })
    this.until('the node is registered', () => this.get('/api/v1/nodes/worker-1') !== undefined)
  }

  call(method: ApiRequest['method'], path: string, body?: unknown): unknown {
    const request: ApiRequest = {
      method,
      path,
      ...(body === undefined ? {} : { body: encoder.encode(JSON.stringify(body)) })
    }
    const outcome = this.world.client.call(apiAddress, 5_000, 'request', request)
    if (!outcome.ok) throw new Error(JSON.stringify(outcome.error))
    return outcome.value.status < 400 ? JSON.parse(decoder.decode(outcome.value.body)) : undefined
  }

  get<T extends ApiObject>(path: string): T | undefined {
    return this.call('GET', path) as T | undefined
  }

  create(name: string, spec: Partial<PodSpec>, metadata: Pod['metadata'] = {}): void {
    const fullSpec: PodSpec = {
      nodeName: 'worker-1',
      restartPolicy: 'Always',
      terminationGracePeriodSeconds: 30,
      ...spec,
      containers: spec.containers ?? []
    }
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, namespace: 'default', generation: 1, ...metadata },
      spec: fullSpec
    }
    this.call('POST', '/api/v1/namespaces/default/pods', pod)
  }

  pod(name: string): Pod | undefined {
    return this.get<Pod>(`/api/v1/namespaces/default/pods/${name}`)
  }

  status(name: string, container = 0): ContainerStatus | undefined {
    return this.pod(name)?.status?.containerStatuses?.[container]
  }

  ready(name: string): boolean {
    return this.pod(name)?.status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True'
  }

  events(name: string): string[] {
    const events = (this.call('GET', '/api/v1/namespaces/default/events') as { items: Event[] }).items
    return events
      .filter(({ involvedObject }) => involvedObject.name === name)
      .map(({ reason, message }) => `${reason}: ${message}`)
  }

  /** Advances virtual time until the condition holds. The limit can be generous, because nothing waits in real time. */
  until(description: string, condition: () => boolean, limitMs = 120_000): void {
    const untilMs = this.world.nowMs + limitMs
    while (!condition()) {
      if (this.world.nowMs > untilMs) throw new Error(`never: ${description}`)
      this.world.run(this.world.nowMs + 20)
    }
  }

  advance(ms: number): void {
    this.world.run(this.world.nowMs + ms)
  }
}
