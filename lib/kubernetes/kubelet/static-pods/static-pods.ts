// Static pods are defined by the user's files or by a URL instead of the API (pkg/kubelet/config). Each has a mirror
// pod in the API, which makes it visible and which the kubelet runs like any other pod on its node.
//
// The sync is level-triggered. A new, changed or removed manifest creates, replaces or deletes the mirror pod, and a
// deleted mirror pod is recreated. While a source cannot be read, its pods are left unchanged. Errors are reported as
// events of the node.

import { socketsPort } from '../../../io/sockets/index.js'
import { type TextFile, textFilesPort } from '../../../io/text-files/index.js'
import { ask, type Context, type Flow, sleep } from '../../../runtime/actor/index.js'
import { type ApiClient, type ClientContext, type Recorder, resources } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { fetchManifest, type ManifestUrl } from './manifest-url.js'
import { hashOf, type Mirror, type Mirrors, mirrorsOf, ownedBy, type PodSource, sourceOf } from './mirror-pod.js'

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
  readonly recorder: Recorder
  /** Returns the node's mirror pods. */
  readonly mirrors: () => readonly Pod[]
}

const lookMs = 1_000
const urlLookMs = 20_000 // Upstream's --http-check-frequency.
const readTimeoutMs = 10_000

export class StaticPods {
  readonly #host: StaticPodsHost
  readonly #options: StaticPodsOptions
  /** The parsed manifests of each source, keyed by file. A source is absent until it has been read. */
  readonly #read: { [source in PodSource]?: ReadonlyMap<string, Mirrors & { readonly text: string }> } = {}
  /** The last error of each manifest and pod, so that each error is reported only once. */
  readonly #told = new Map<string, string>()

  constructor(host: StaticPodsHost, options: StaticPodsOptions) {
    this.#host = host
    this.#options = options
  }

  start(): void {
    const { manifests, manifestUrl } = this.#options
    if (manifests === undefined) this.#read.file = new Map()
    if (manifestUrl === undefined) this.#read.http = new Map()
    else this.#host.ctx.run(this.#followUrl(manifestUrl))
    if (manifests !== undefined || manifestUrl !== undefined) this.#host.ctx.run(this.#keep())
  }

  *#followUrl(url: ManifestUrl): Flow<void> {
    for (; ; yield* sleep('cluster', urlLookMs)) {
      const manifest = yield* fetchManifest(this.#host.ctx.port(socketsPort), url)
      const read = this.#mirrorsOf(manifest, 'http')
      if (read.fault === undefined || read.mirrors.length > 0) this.#read.http = new Map([[manifest.file, read]])
    }
  }

  *#keep(): Flow<void> {
    const { ctx, client } = this.#host
    const { manifests: directory, node } = this.#options
    for (; ; yield* sleep('real', lookMs)) {
      if (directory !== undefined) {
        const read = yield* ask(ctx.port(textFilesPort), readTimeoutMs, 'read', { directory })
        if (read.ok) this.#read.file = new Map(read.value.map(manifest => [manifest.file, this.#mirrorsOf(manifest, 'file')]))
      }
      const { create, remove } = this.#plan()
      for (const { name, namespace, uid } of remove.map(({ metadata }) => metadata))
        yield* client.delete(resources.pods, { namespace, name }, uid === undefined ? {} : { preconditions: { uid } })
      const owner = create.length === 0 ? undefined : yield* client.get(resources.nodes, { name: node })
      if (owner?.ok !== true) continue
      for (const mirror of create) yield* this.#create(ownedBy(mirror, owner.value, ctx.clusterMs))
    }
  }

  #plan(): { readonly create: readonly Mirror[]; readonly remove: readonly Pod[] } {
    const wanted = new Map<string, Mirror>()
    for (const [file, { mirrors }] of [...(this.#read.file ?? []), ...(this.#read.http ?? [])]) {
      for (const mirror of mirrors) {
        if (wanted.has(keyOf(mirror))) this.#tell(`${file}: ${keyOf(mirror)}`, 'another static pod has this name')
        else wanted.set(keyOf(mirror), mirror)
      }
    }
    const there = new Map(this.#host.mirrors().map(pod => [keyOf(pod), pod]))
    const isOutdated = (pod: Pod): boolean => {
      const now = wanted.get(keyOf(pod))
      return this.#read[sourceOf(pod)] !== undefined && (now === undefined || hashOf(now) !== hashOf(pod))
    }
    return {
      create: [...wanted.values()].filter(mirror => !there.has(keyOf(mirror))),
      remove: [...there.values()].filter(pod => pod.metadata.deletionTimestamp === undefined && isOutdated(pod))
    }
  }

  *#create(mirror: Mirror): Flow<void> {
    const created = yield* this.#host.client.create(resources.pods, mirror)
    if (created.ok) this.#tell(keyOf(mirror), undefined)
    else if (created.error.reason !== 'AlreadyExists') this.#tell(keyOf(mirror), created.error.message)
  }

  /** Parses a manifest, reusing the previous result if its text is unchanged. */
  #mirrorsOf(manifest: TextFile, source: PodSource): Mirrors & { readonly text: string } {
    const before = this.#read[source]?.get(manifest.file)
    const isSame = before?.text === manifest.text && manifest.fault === undefined
    const read = isSame ? before : { ...mirrorsOf(manifest, source, this.#options.node), text: manifest.text }
    this.#tell(manifest.file, read.fault)
    return read
  }

  #tell(about: string, fault: string | undefined): void {
    if (fault === undefined) return void this.#told.delete(about)
    if (this.#told.get(about) === fault) return
    this.#told.set(about, fault)
    const { node: name } = this.#options
    this.#host.ctx.log('no static pod', { why: `${about}: ${fault}` })
    this.#host.recorder.event({ kind: 'Node', name, uid: name }, 'Warning', 'FailedStaticPod', `${about}: ${fault}`)
  }
}

const keyOf = ({ metadata }: Mirror): string => `${metadata.namespace}/${metadata.name}`
