// Static pods are defined by the user's files or by a URL instead of the API (pkg/kubelet/config). Each has a mirror
// pod in the API, which makes it visible and which the kubelet runs like any other pod on its node.
//
// The sync is level-triggered. A new, changed or removed manifest creates, replaces or deletes the mirror pod, and a
// deleted mirror pod is recreated. While a source cannot be read, its pods are left unchanged. Errors are reported as
// events of the node.

import { socketsPort } from '../../../io/sockets/index.js'
import { type TextFile, textFilesPort } from '../../../io/text-files/index.js'
import { ask, type Context, type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, type EventRecorder, resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import type { NodeHost } from '../pod-worker-dependencies.js'
import { fetchManifest, type ManifestUrl } from './manifest-url.js'
import {
  hashOf,
  type MirrorPod,
  type MirrorPodsResult,
  mirrorsOf,
  type PodSource,
  sourceOf,
  withNodeOwner
} from './mirror-pod.js'

export interface StaticPodsOptions {
  readonly node: string
  /** The directory that contains the static pod manifests. */
  readonly manifests?: string
  /** A URL that serves static pod manifests. */
  readonly manifestUrl?: ManifestUrl
}

export interface StaticPodsHost {
  readonly ctx: ClientContext & Pick<Context<unknown>, 'port'>
  readonly client: ApiClient
  readonly recorder: EventRecorder
  readonly nodeCache: NodeHost['nodeCache']
  /** Returns the node's mirror pods. */
  readonly mirrors: () => readonly Pod[]
}

const pollMs = 1_000
const urlPollMs = 20_000 // Upstream's --http-check-frequency.
const readTimeoutMs = 10_000

export class StaticPods {
  readonly #host: StaticPodsHost
  readonly #options: StaticPodsOptions
  /** The parsed manifests of each source, keyed by file. A source is absent until it has been read. */
  readonly #manifestsBySource: {
    [source in PodSource]?: ReadonlyMap<string, MirrorPodsResult & { readonly text: string }>
  } = {}
  /** The last error of each manifest and pod, so that each error is reported only once. */
  readonly #reportedErrors = new Map<string, string>()

  constructor(host: StaticPodsHost, options: StaticPodsOptions) {
    this.#host = host
    this.#options = options
  }

  start(): void {
    const { manifests, manifestUrl } = this.#options
    if (manifests === undefined) this.#manifestsBySource.file = new Map()
    if (manifestUrl === undefined) this.#manifestsBySource.http = new Map()
    else this.#host.ctx.run(this.#pollUrl(manifestUrl))
    if (manifests !== undefined || manifestUrl !== undefined) this.#host.ctx.run(this.#syncLoop())
  }

  *#pollUrl(url: ManifestUrl): Flow<void> {
    for (; ; yield* sleep('cluster', urlPollMs)) {
      const manifest = yield* fetchManifest(this.#host.ctx.port(socketsPort), url)
      const read = this.#mirrorsOf(manifest, 'http')
      if (read.fault === undefined || read.mirrors.length > 0)
        this.#manifestsBySource.http = new Map([[manifest.file, read]])
    }
  }

  *#syncLoop(): Flow<void> {
    const { ctx, client } = this.#host
    const { manifests: directory, node } = this.#options
    for (; ; yield* sleep('monotonic', pollMs)) {
      if (directory !== undefined) {
        const read = yield* ask(ctx.port(textFilesPort), readTimeoutMs, 'read', { directory })
        if (read.ok)
          this.#manifestsBySource.file = new Map(
            read.value.map(manifest => [manifest.file, this.#mirrorsOf(manifest, 'file')])
          )
      }
      const { create, remove } = this.#plan()
      for (const { name, namespace, uid } of remove.map(({ metadata }) => metadata))
        yield* client.delete(resources.pods, { namespace, name }, uid === undefined ? {} : { preconditions: { uid } })
      const owner = this.#host.nodeCache.store.get(node)
      if (owner === undefined || isBeingDeleted(owner)) continue
      for (const mirror of create) yield* this.#create(withNodeOwner(mirror, owner, ctx.clusterMs))
    }
  }

  #plan(): { readonly create: readonly MirrorPod[]; readonly remove: readonly Pod[] } {
    const desired = new Map<string, MirrorPod>()
    for (const [file, { mirrors }] of [
      ...(this.#manifestsBySource.file ?? []),
      ...(this.#manifestsBySource.http ?? [])
    ]) {
      for (const mirror of mirrors) {
        if (desired.has(keyOf(mirror)))
          this.#reportError(`${file}: ${keyOf(mirror)}`, 'another static pod has this name')
        else desired.set(keyOf(mirror), mirror)
      }
    }
    const existing = new Map(this.#host.mirrors().map(pod => [keyOf(pod), pod]))
    const isOutdated = (pod: Pod): boolean => {
      const desiredPod = desired.get(keyOf(pod))
      return (
        this.#manifestsBySource[sourceOf(pod)] !== undefined &&
        (desiredPod === undefined || hashOf(desiredPod) !== hashOf(pod))
      )
    }
    return {
      create: [...desired.values()].filter(mirror => !existing.has(keyOf(mirror))),
      remove: [...existing.values()].filter(pod => pod.metadata.deletionTimestamp === undefined && isOutdated(pod))
    }
  }

  *#create(mirror: MirrorPod): Flow<void> {
    const created = yield* this.#host.client.create(resources.pods, mirror)
    if (created.ok) this.#reportError(keyOf(mirror), undefined)
    else if (created.error.reason !== 'AlreadyExists') this.#reportError(keyOf(mirror), created.error.message)
  }

  /** Parses a manifest, reusing the previous result if its text is unchanged. */
  #mirrorsOf(manifest: TextFile, source: PodSource): MirrorPodsResult & { readonly text: string } {
    const before = this.#manifestsBySource[source]?.get(manifest.file)
    const isSame = before?.text === manifest.text && manifest.fault === undefined
    const read = isSame ? before : { ...mirrorsOf(manifest, source, this.#options.node), text: manifest.text }
    this.#reportError(manifest.file, read.fault)
    return read
  }

  #reportError(subject: string, error: string | undefined): void {
    if (error === undefined) return void this.#reportedErrors.delete(subject)
    if (this.#reportedErrors.get(subject) === error) return
    this.#reportedErrors.set(subject, error)
    const { node: name } = this.#options
    this.#host.ctx.log('no static pod', { why: `${subject}: ${error}` })
    this.#host.recorder.event({ kind: 'Node', name, uid: name }, 'Warning', 'FailedStaticPod', `${subject}: ${error}`)
  }
}

const keyOf = ({ metadata }: MirrorPod): string => `${metadata.namespace}/${metadata.name}`
