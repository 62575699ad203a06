// The Node.js implementation of the runc port. It turns messages into calls to `NodeRuntime`, and turns the resulting
// promises and streams into replies.

import { PassThrough, type Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ImagePull, ImageStatus } from '../../../kubernetes/kubelet/index.js'
import { type Later, machineOf, portOf, type Ref, type Refusal, refuse, type Sink } from '../../../runtime/actor/index.js'
import type { PortLoader, PortServices } from '../../../runtime/threads/index.js'
import type { StoredImage } from '../../image-store/index.js'
import { ImageStore } from '../../image-store/node/index.js'
import type { RuncOwner, RuncProtocol } from '../index.js'
import { NodeRuntime } from './node-runtime.js'
import { type NodeParts, UnfitError } from './running-container.js'

/** The messages that the port sends to itself. */
interface Notices {
  settled(call: { readonly later: Later<unknown>; readonly outcome: unknown }): void
  readable(stream: { readonly key: number }): void
  ended(end: { readonly reason: string }): void
}

const retryMs = 30_000
const mailboxMax = 1 << 16 // The actual depth is bounded by the number of containers and commands and their pending requests.

export const loadRunc: PortLoader = async () => services => (owner, post) => {
  const images = new ImageStore()
  const opened = NodeRuntime.open(services, machineOf(owner), images)
  const streams = new Streams(key => post('readable', { key }))
  const close = follow(opened, services, reason => post('ended', { reason }))
  /** Calls reach the runtime in the order of their messages. */
  const call = <V>(ctx: { defer(): Later<V> }, body: (runtime: NodeRuntime) => V | Promise<V>): Later<V> => {
    const later = ctx.defer()
    const settled = opened.then(body).catch(refusalOf)
    void settled.then(outcome => post('settled', { later, outcome }))
    return later
  }
  const stream = <S extends Sink<unknown>>(ctx: { stream(): S }, body: (runtime: NodeRuntime) => Readable): S =>
    streams.add(ctx.stream(), opened.then(body))
  return portOf<RuncProtocol & Notices>({
    name: 'runc',
    mailboxMax,
    on: {
      version: ctx => call(ctx, runtime => runtime.version),
      runSandbox: (ctx, _, config) => call(ctx, runtime => runtime.runSandbox(config)),
      stopSandbox: (ctx, _, { uid }) => call(ctx, runtime => runtime.stopSandbox(uid)),
      removeSandbox: (ctx, _, { uid }) => call(ctx, runtime => runtime.removeSandbox(uid)),
      listSandboxes: ctx => call(ctx, runtime => runtime.sandboxes),

      imageStatus: (ctx, _, { image }) => call(ctx, () => found(images, image)),
      pullImage: (ctx, _, wanted) => streams.add(ctx.stream(), Promise.resolve(pull(images, wanted))),
      similarImages: (ctx, _, { image }) => call(ctx, () => images.similar(image)),
      listImages: ctx => call(ctx, () => listed(images)),

      openVolume: (ctx, _, volume) => call(ctx, ({ parts }) => parts.volumes.open(volume)),
      provide: (ctx, _, place) => call(ctx, ({ parts }) => parts.volumes.provide(place)),
      readVolumeFile: (ctx, _, file) => call(ctx, ({ parts }) => parts.volumes.readFile(file)),
      measure: (ctx, _, { names }) => call(ctx, ({ parts }) => parts.volumes.measure(names)),
      forget: (ctx, _, { name }) => call(ctx, ({ parts }) => parts.volumes.forget(name)),
      refresh: (ctx, _, volumes) => call(ctx, ({ parts }) => parts.volumes.refresh(volumes)),

      start: (ctx, _, config) => call(ctx, runtime => runtime.start(config)),
      output: (ctx, _, { id }) => stream(ctx, runtime => runtime.container(id).task.output),
      exec: (ctx, _, command) => stream(ctx, runtime => runtime.exec(command).output),
      write: (ctx, _, { id, bytes }) => call(ctx, runtime => runtime.task(id)?.use(process => process.write(bytes))),
      endInput: (ctx, _, { id }) => call(ctx, runtime => runtime.task(id)?.use(process => process.endInput())),
      resizeTerminal: (ctx, _, { id, ...size }) => call(ctx, runtime => runtime.task(id)?.resize(size)),
      signal: (ctx, _, { id, name }) => call(ctx, runtime => runtime.signal(id, name)),
      resize: (ctx, _, { id, resources }) => call(ctx, runtime => runtime.container(id).resize(resources)),
      setPaused: (ctx, _, { id, isPaused }) => call(ctx, runtime => runtime.container(id).setPaused(isPaused)),
      work: (ctx, _, { id }) => call(ctx, runtime => runtime.container(id).work()),
      remove: (ctx, _, { id }) => call(ctx, runtime => runtime.remove(id)),

      settled: (ctx, _, { later, outcome }) => ctx.answer(later, outcome),
      readable: (_ctx, _, { key }) => streams.pump(key),
      ended: (ctx, _, end) => ctx.tell(owner as Ref<RuncOwner>, 'nodeEnded', end)
    },
    sink: (_ctx, _, sink) => streams.heardOf(sink),
    stopping() {
      streams.close()
      close()
    }
  })
}

const refusalOf = (error: Error): Refusal => refuse(error instanceof UnfitError ? 'unfit' : 'failed', error.message)

/** Freezes and thaws the node's containers when their machine is paused and resumed. Returns a function that terminates them. */
function follow(opened: Promise<NodeRuntime>, services: PortServices, ended: (reason: string) => void): () => void {
  let running: NodeParts | undefined
  const unsubscribe = services.onPause(change => change === 'killed' || running?.cgroups.freezer.setNodeFrozen(change === 'paused'))
  const parts = opened.then(runtime => (running = runtime.parts))
  const over = parts.then(
    ({ node }) => node.ended,
    (error: Error) => sleep(retryMs, error.message, { ref: false }) // Until the retry, every call is rejected with this error.
  )
  void over.then(ended)
  return () => {
    unsubscribe()
    parts.then(({ node }) => node.close()).catch(() => undefined)
  }
}

const statusOf = ({ name, imageRef, sizeBytes, config }: StoredImage): ImageStatus => ({
  image: name,
  imageId: imageRef,
  sizeBytes,
  user: config.user
})

function found(images: ImageStore, name: string): ImageStatus | null {
  const image = images.status(name)
  if (image !== undefined) images.pins.add(image.id)
  return image === undefined ? null : statusOf(image)
}

const listed = (images: ImageStore) => images.list().map(({ digests, names, sizeBytes }) => ({ names: [...digests, ...names], sizeBytes }))

function pull(images: ImageStore, { image, auth }: ImagePull): Readable {
  const abort = new AbortController()
  const items = new PassThrough({ objectMode: true }).on('close', () => abort.abort())
  const options: Parameters<ImageStore['pull']>[1] = {
    credentials: auth === undefined ? [] : [auth],
    signal: abort.signal,
    onProgress: ({ doneBytes, totalBytes }) => items.readableLength === 0 && items.writable && items.write({ doneBytes, totalBytes })
  }
  images.pull(image, options).then(
    pulled => items.end(statusOf(pulled)),
    error => items.destroy(error)
  )
  return items
}

/** Forwards Node.js streams into sinks, with backpressure. When a sink closes, its stream is destroyed. */
class Streams {
  readonly #open = new Map<number, { readonly sink: Sink<unknown>; from?: Readable; error?: Error }>()
  readonly #wake: (key: number) => void
  #keyLast = 0

  /** `wake` must arrange for `pump` to be called in one of the actor's turns. */
  constructor(wake: (key: number) => void) {
    this.#wake = wake
  }

  add<S extends Sink<unknown>>(sink: S, source: Promise<Readable>): S {
    const key = ++this.#keyLast
    const stream: { sink: S; from?: Readable; error?: Error } = { sink }
    const wake = (): void => this.#wake(key)
    this.#open.set(key, stream)
    const found = source.then(
      from => {
        stream.from = from.on('readable', wake).on('close', wake)
        from.on('error', () => undefined)
        if (!this.#open.has(key)) from.destroy()
      },
      error => (stream.error = error)
    )
    void found.then(wake)
    return sink
  }

  pump(key: number): void {
    const stream = this.#open.get(key)
    if (stream === undefined) return
    const { sink, from } = stream
    while (sink.open && sink.credit > 0 && from?.destroyed === false) {
      const item = from.read()
      if (item === null) break
      sink.push(item)
    }
    const error = stream.error ?? from?.errored ?? undefined
    if (sink.open && error === undefined && from?.destroyed !== true) return
    this.#open.delete(key)
    from?.destroy()
    if (sink.open) sink.end(error && refusalOf(error))
  }

  heardOf(sink: Sink<unknown>): void {
    for (const [key, stream] of this.#open) if (stream.sink === sink) this.pump(key)
  }

  close(): void {
    for (const { from } of this.#open.values()) from?.destroy()
    this.#open.clear()
  }
}
