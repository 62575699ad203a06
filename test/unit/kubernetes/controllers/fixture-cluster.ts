// A test cluster that runs real controller managers against fake API servers and fake nodes, in virtual time.

import { type ControllerManagerArgs, controllerManager } from '../../../../actors/controller-manager.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import { ApiClient, type ApiRef, type Resource, resources } from '../../../../lib/kubernetes/client/index.js'
import type { Deployment, Pod } from '../../../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../../../lib/kubernetes/object/index.js'
import type { Flow } from '../../../../lib/runtime/actor/index.js'
import { World, type WorldObserver } from '../../../../lib/runtime/sim/index.js'
import { FakeStore, fakeApiserver } from '../client/fake-api.js'
import { type FakeNodeArgs, fakeNode } from './fake-node.js'

interface ClusterOptions {
  readonly seed: number
  readonly managers?: number
  readonly manager?: Partial<ControllerManagerArgs>
  readonly node?: Partial<FakeNodeArgs>
  /** Called with the value of the `problem` fact whenever an actor publishes its facts. */
  readonly onProblem?: (address: string, problem: unknown) => void
}

export class ControllerTestCluster {
  readonly world: World
  readonly history = new FakeStore()
  readonly apiservers = ['control-0/apiserver', 'control-1/apiserver'] as unknown as ApiRef[]

  constructor({ seed, managers = 1, manager, node, onProblem }: ClusterOptions) {
    const observer: WorldObserver = {
      record: entry => (entry.what === 'actor' ? onProblem?.(entry.address, entry.facts.problem) : undefined)
    }
    this.world = new World({ seed, ports: storePorts, observer: onProblem === undefined ? undefined : observer })
    for (const address of this.apiservers) this.world.start(address, fakeApiserver(this.history))
    this.world.run(30)
    this.call(function* (client) {
      for (const name of ['default', 'kube-system', 'kube-node-lease']) {
        yield* client.create(resources.namespaces, {
          metadata: { name },
          spec: { finalizers: ['kubernetes'] },
          status: { phase: 'Active' }
        })
      }
    })
    for (let i = 0; i < managers; i++) {
      this.world.start(`control-${i}/controller-manager`, controllerManager, {
        apiservers: this.apiservers,
        ...manager
      })
    }
    this.world.start('worker/node', fakeNode, { apiservers: this.apiservers, nodes: ['n1', 'n2', 'n3'], ...node })
    this.until('controllers run', () => this.all(resources.serviceAccounts).length === 3)
  }

  all<T extends ApiObject>(resource: Resource<T>): T[] {
    return this.history.all(resource)
  }

  call<R>(work: (client: ApiClient) => Flow<R>): R {
    const pending = this.world.client.run(ctx => work(new ApiClient(ctx, { apiservers: this.apiservers })))
    if (!this.world.runUntil(() => pending.done, this.world.nowMs + 60_000)) throw new Error('no answer')
    return pending.value as R
  }

  /** Runs the simulation until the predicate is true, and returns the elapsed virtual time in milliseconds. */
  until(description: string, predicate: () => boolean, limitMs = 60_000): number {
    const fromMs = this.world.nowMs
    if (!this.world.runUntil(predicate, fromMs + limitMs)) throw new Error(`not in ${limitMs} ms: ${description}`)
    return this.world.nowMs - fromMs
  }

  deployment(
    name: string,
    spec: Partial<Deployment['spec']> = {},
    image = 'nginx'
  ): Omit<Deployment, 'apiVersion' | 'kind'> {
    return {
      metadata: { name, namespace: 'default' },
      spec: {
        replicas: 3,
        progressDeadlineSeconds: 600,
        revisionHistoryLimit: 2,
        selector: { matchLabels: { app: name } },
        strategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: '25%', maxUnavailable: '25%' } },
        template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'c', image }] } },
        ...spec
      }
    }
  }

  createDeployment(deployment: Omit<Deployment, 'apiVersion' | 'kind'>): void {
    const result = this.call(client => client.create(resources.deployments, deployment))
    if (!result.ok) throw new Error(result.error.message)
  }

  patchDeployment(name: string, spec: object): void {
    this.call(client => client.patch(resources.deployments, { namespace: 'default', name }, { spec }))
  }

  conditionReason(name: string, type = 'Progressing'): string | undefined {
    const deployment = this.all(resources.deployments).find(({ metadata }) => metadata.name === name)
    const { observedGeneration } = deployment?.status ?? {}
    if (observedGeneration !== deployment?.metadata.generation) return undefined
    return deployment?.status?.conditions?.find(condition => condition.type === type)?.reason
  }

  isRolledOut(name: string): boolean {
    const { spec, status } = this.all(resources.deployments).find(({ metadata }) => metadata.name === name) ?? {}
    const counts = [status?.updatedReplicas, status?.availableReplicas, status?.replicas]
    return (
      this.conditionReason(name) === 'NewReplicaSetAvailable' && counts.every(count => (count ?? 0) === spec?.replicas)
    )
  }

  images(): string[] {
    return this.all<Pod>(resources.pods)
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
      .map(({ spec }) => spec.containers[0]?.image ?? '')
  }
}

export const setImage = (name: string, image: string) => ({
  template: { metadata: { labels: { app: name } }, spec: { containers: [{ name: 'c', image }] } }
})
