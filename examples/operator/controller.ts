// A minimal controller. It calls `reconcile` when an object or one of its pods changes, and retries until the call
// succeeds. Different objects are reconciled concurrently, but each object has at most one call in progress.

import {
  KubeConfig,
  type KubernetesObject,
  KubernetesObjectApi,
  makeInformer,
  PatchStrategy,
  type V1Pod
} from '@kubernetes/client-node'

export interface Kind {
  readonly apiVersion: string
  readonly kind: string
  readonly plural: string
}

const atOnceMax = 8
const retryMs = 200

export abstract class Controller<T extends KubernetesObject> {
  readonly api: KubernetesObjectApi
  readonly objects: ReturnType<typeof makeInformer<T>>
  readonly pods: ReturnType<typeof makeInformer<V1Pod>>
  readonly #waiting = new Set<string>()
  readonly #busy = new Map<string, Promise<void>>()
  #isStopped = false

  /** `label` is the pod label whose value names the owning object. */
  constructor(kubeconfig: string, { apiVersion, kind, plural }: Kind, label: string) {
    const config = new KubeConfig()
    config.loadFromFile(kubeconfig)
    this.api = KubernetesObjectApi.makeApiClient(config)
    this.objects = makeInformer<T>(config, `/apis/${apiVersion}/${plural}`, () => this.api.list<T>(apiVersion, kind))
    this.pods = makeInformer<V1Pod>(config, '/api/v1/pods', () => this.api.list<V1Pod>('v1', 'Pod'))
    this.objects.on('change', object => this.#changed(object.metadata?.namespace, object.metadata?.name))
    for (const event of ['change', 'delete'] as const)
      this.pods.on(event, pod => this.#changed(pod.metadata?.namespace, pod.metadata?.labels?.[label]))
  }

  abstract reconcile(object: T): Promise<void>

  async start(): Promise<void> {
    for (const informer of [this.objects, this.pods]) {
      const begin = (): Promise<void> => (this.#isStopped ? Promise.resolve() : informer.start().catch(later))
      const later = (): void => void setTimeout(begin, retryMs)
      informer.on('error', later)
      await begin()
    }
  }

  /** Resolves when all running reconciles have finished. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all([this.objects.stop(), this.pods.stop(), ...this.#busy.values()])
  }

  /** Server-side apply. Fields that this manager applied earlier and now omits are removed. */
  async apply(object: KubernetesObject, fieldManager: string): Promise<void> {
    await this.api.patch(object, undefined, undefined, fieldManager, true, PatchStrategy.ServerSideApply)
  }

  #changed(namespace: string | undefined, name: string | undefined): void {
    if (name === undefined) return
    this.#waiting.add(`${namespace}/${name}`)
    this.#next()
  }

  #next(): void {
    for (const key of this.#waiting) {
      if (this.#isStopped || this.#busy.size >= atOnceMax) return
      if (this.#busy.has(key)) continue
      this.#waiting.delete(key)
      this.#busy.set(key, this.#attend(key))
    }
  }

  async #attend(key: string): Promise<void> {
    const [namespace, name = ''] = key.split('/')
    const object = this.objects.get(name, namespace)
    try {
      if (object !== undefined) await this.reconcile(object)
    } catch {
      setTimeout(() => this.#changed(namespace, name), retryMs)
    }
    this.#busy.delete(key)
    this.#next()
  }
}
