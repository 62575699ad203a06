// The Node.js implementation of the runc port. It turns messages into calls to `NodeRuntime`, and turns the resulting
// promises and streams into replies.

import { PassThrough, type Readable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'
import type { ImagePull, ImageStatus } from '../../../kubernetes/kubelet/index.js'
import {
  type DeferredReply,
  definePort,
  machineOf,
  type Ref,
  type Rejection,
  reject,
  type Sink
} from '../../../runtime/actor/index.js'
import type { PortLoader, PortServices } from '../../../runtime/threads/index.js'
import type { StoredImage } from '../../image-store/index.js'
import { ImageStore } from '../../image-store/node/index.js'
import type { RuncOwner, RuncProtocol } from '../index.js'
import { ContainerConfigError, type RuncNodeDependencies } from './running-container.js'
import { NodeRuntime } from './sandbox-and-container-tracker.js'

/** The messages that the port sends to itself. */
interface InternalMessages {
  settled(call: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
  readable(stream: { readonly key: number }): void
  ended(end: { readonly reason: string }): void
}

const retryMs = 30_000
// The actual depth is bounded by the number of containers and commands and their pending requests.
const mailboxMax = 1 << 16

export const loadRunc: PortLoader = async () => services => (owner, post) => {
  const images = new ImageStore()
  const opened = NodeRuntime.open(services, machineOf(owner), images)
  const streams = new StreamForwarder(key => post('readable', { key }))
  const close = followMachineLifecycle(opened, services, reason => post('ended', { reason }))
  /** Calls reach the runtime in the order of their messages. */
  const call = <V>(
    ctx: { defer(): DeferredReply<V> },
    body: (runtime: NodeRuntime) => V | Promise<V>
  ): DeferredReply<V> => {
    const deferredReply = ctx.defer()
    const settled = opened.then(body).catch(toRejection)
    void settled.then(outcome => post('settled', { deferredReply, outcome }))
    return deferredReply
  }
  const stream = <S extends Sink<unknown>>(ctx: { stream(): S }, body: (runtime: NodeRuntime) => Readable): S =>
    streams.add(ctx.stream(), opened.then(body))
  return definePort<RuncProtocol & InternalMessages>({
    name: 'runc',
    mailboxMax,
    on: {
      version: ctx => call(ctx, runtime => runtime.version),
      runSandbox: (ctx, _, config) => call(ctx, runtime => runtime.runSandbox(config)),
      stopSandbox: (ctx, _, { uid }) => call(ctx, runtime => runtime.stopSandbox(uid)),
      removeSandbox: (ctx, _, { uid }) => call(ctx, runtime => runtime.removeSandbox(uid)),
      listSandboxes: ctx => call(ctx, runtime => runtime.sandboxes),

      imageStatus: (ctx, _, { image }) => call(ctx, () => findAndPinImage(images, image)),
      pullImage: (ctx, _, request) => streams.add(ctx.stream(), Promise.resolve(pull(images, request))),
      similarImages: (ctx, _, { image }) => call(ctx, () => images.similar(image)),
      listImages: ctx => call(ctx, () => listImages(images)),

      openVolume: (ctx, _, volume) => call(ctx, ({ dependencies }) => dependencies.volumes.open(volume)),
      provide: (ctx, _, request) => call(ctx, ({ dependencies }) => dependencies.volumes.prepareHostPath(request)),
      readVolumeFile: (ctx, _, file) => call(ctx, ({ dependencies }) => dependencies.volumes.readFile(file)),
      measure: (ctx, _, { names }) => call(ctx, ({ dependencies }) => dependencies.volumes.measure(names)),
      forget: (ctx, _, { name }) => call(ctx, ({ dependencies }) => dependencies.volumes.removeVolume(name)),
      refresh: (ctx, _, volumes) => call(ctx, ({ dependencies }) => dependencies.volumes.refresh(volumes)),

      start: (ctx, _, config) => call(ctx, runtime => runtime.start(config)),
      output: (ctx, _, { id }) => stream(ctx, runtime => runtime.container(id).task.output),
      exec: (ctx, _, command) => stream(ctx, runtime => runtime.exec(command).output),
      write: (ctx, _, { id, bytes }) =>
        call(ctx, runtime => runtime.task(id)?.withProcess(process => process.write(bytes))),
      endInput: (ctx, _, { id }) => call(ctx, runtime => runtime.task(id)?.withProcess(process => process.endInput())),
      resizeTerminal: (ctx, _, { id, ...size }) => call(ctx, runtime => runtime.task(id)?.resize(size)),
      signal: (ctx, _, { id, name }) => call(ctx, runtime => runtime.signal(id, name)),
      resize: (ctx, _, { id, resources }) => call(ctx, runtime => runtime.container(id).resize(resources)),
      setPaused: (ctx, _, { id, isPaused }) => call(ctx, runtime => runtime.container(id).setPaused(isPaused)),
      work: (ctx, _, { id }) => call(ctx, runtime => runtime.container(id).usage()),
      remove: (ctx, _, { id }) => call(ctx, runtime => runtime.remove(id)),

      settled: (ctx, _, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome),
      readable: (_ctx, _, { key }) => streams.pump(key),
      ended: (ctx, _, end) => ctx.tell(owner as Ref<RuncOwner>, 'nodeEnded', end)
    },
    sink: (_ctx, _, sink) => streams.handleSinkChange(sink),
    stopping() {
      streams.close()
      close()
    }
  })
}

const toRejection = (error: Error): Rejection =>
  reject(error instanceof ContainerConfigError ? 'unfit' : 'failed', error.message)

/**
 * Freezes and thaws the node's containers when their machine is paused and resumed. Returns a function that terminates
 * them.
 */
function followMachineLifecycle(
  opened: Promise<NodeRuntime>,
  services: PortServices,
  onEnded: (reason: string) => void
): () => void {
  let running: RuncNodeDependencies | undefined
  const unsubscribe = services.onPause(
    change => change === 'killed' || running?.cgroups.freezer.setNodeFrozen(change === 'paused')
  )
  const dependencies = opened.then(runtime => (running = runtime.dependencies))
  const nodeEnded = dependencies.then(
    ({ node }) => node.ended,
    // Until the retry, every call is rejected with this error.
    (error: Error) => sleep(retryMs, error.message, { ref: false })
  )
  void nodeEnded.then(onEnded)
  return () => {
    unsubscribe()
    dependencies.then(({ node }) => node.close()).catch(() => undefined)
  }
}

const statusOf = ({ name, imageRef, sizeBytes, config }: StoredImage): ImageStatus => ({
  image: name,
  imageId: imageRef,
  sizeBytes,
  user: config.user
})

function findAndPinImage(images: ImageStore, name: string): ImageStatus | null {
  const image = images.status(name)
  if (image !== undefined) images.pins.add(image.id)
  return image === undefined ? null : statusOf(image)
}

const listImages = (images: ImageStore) =>
  images.list().map(({ digests, names, sizeBytes }) => ({ names: [...digests, ...names], sizeBytes }))

function pull(images: ImageStore, { image, auth }: ImagePull): Readable {
  const abort = new AbortController()
  const items = new PassThrough({ objectMode: true }).on('close', () => abort.abort())
  const options: Parameters<ImageStore['pull']>[1] = {
    credentials: auth === undefined ? [] : [auth],
    signal: abort.signal,
    onProgress: ({ doneBytes, totalBytes }) =>
      items.readableLength === 0 && items.writable && items.write({ doneBytes, totalBytes })
  }
  images.pull(image, options).then(
    pulled => items.end(statusOf(pulled)),
    error => items.destroy(error)
  )
  return items
}

/** Forwards Node.js streams into sinks, with backpressure. When a sink closes, its stream is destroyed. */
class StreamForwarder {
  readonly #activeStreams = new Map<number, { readonly sink: Sink<unknown>; from?: Readable; error?: Error }>()
  readonly #wake: (key: number) => void
  #lastKey = 0

  /** `wake` must arrange for `pump` to be called in one of the actor's turns. */
  constructor(wake: (key: number) => void) {
    this.#wake = wake
  }

  add<S extends Sink<unknown>>(sink: S, source: Promise<Readable>): S {
    const key = ++this.#lastKey
    const stream: { sink: S; from?: Readable; error?: Error } = { sink }
    const wake = (): void => this.#wake(key)
    this.#activeStreams.set(key, stream)
    const attached = source.then(
      readable => {
        stream.from = readable.on('readable', wake).on('close', wake)
        readable.on('error', () => undefined)
        if (!this.#activeStreams.has(key)) readable.destroy()
      },
      error => (stream.error = error)
    )
    void attached.then(wake)
    return sink
  }

  pump(key: number): void {
    const stream = this.#activeStreams.get(key)
    if (stream === undefined) return
    const { sink, from: readable } = stream
    while (sink.open && sink.credit > 0 && readable?.destroyed === false) {
      const item = readable.read()
      if (item === null) break
      sink.push(item)
    }
    const error = stream.error ?? readable?.errored ?? undefined
    if (sink.open && error === undefined && readable?.destroyed !== true) return
    this.#activeStreams.delete(key)
    readable?.destroy()
    if (sink.open) sink.end(error && toRejection(error))
  }

  handleSinkChange(sink: Sink<unknown>): void {
    for (const [key, stream] of this.#activeStreams) if (stream.sink === sink) this.pump(key)
  }

  close(): void {
    for (const { from: readable } of this.#activeStreams.values()) readable?.destroy()
    this.#activeStreams.clear()
  }
}
