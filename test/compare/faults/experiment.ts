// An experiment gets a new cluster, injects faults, and records what clients see. Each recorded result is one probe.
//
// A probe asserts nothing, because upstream's result is what is expected. Its delays count from the last fault or
// healing.

import {
  type Plane,
  type PlaneFault,
  type PlaneOptions,
  type Status,
  type WatchEnd,
  waitUntil
} from './planes/plane.js'
import { delay, type Results } from './results.js'

export interface Experiment extends PlaneOptions {
  readonly name: string
  run(probe: Probes): Promise<void>
}

interface SendOptions {
  /** The default is the second API server, which most faults spare. */
  readonly server?: number
  readonly timeoutS?: number
}

export interface Response {
  readonly status: Status
  readonly body: any
  readonly seconds: number
}

export interface Watch {
  readonly events: { readonly type: string; readonly object: any }[]
  /** How and when the watch ended. */
  end: 'open' | { readonly how: WatchEnd; readonly seconds: number }
}

export const inDefault = '/api/v1/namespaces/default'
export const configMaps = `${inDefault}/configmaps`
const pollS = 0.25
const attemptS = 2
/** A new cluster needs a moment to start its remaining controllers and standbys. */
const warmUpS = 5

/** The status of a response, the reason if it failed, and its delay. */
export const outcomeOf = ({ status, body, seconds }: Response) => ({
  status,
  ...(body?.kind === 'Status' && body.reason !== undefined && { reason: body.reason }),
  ...delay(seconds)
})

export class Probes {
  readonly plane: Plane
  readonly #results: Results = {}
  readonly #name: string
  #markS = 0

  private constructor(plane: Plane, name: string) {
    this.plane = plane
    this.#name = name
  }

  static run(experiment: Experiment, plane: Plane, onStarted = () => {}): Promise<Results> {
    return plane.use(async () => {
      const probes = new Probes(plane, experiment.name)
      await probes.require('the controllers run', () => probes.get(`${inDefault}/serviceaccounts/default`))
      onStarted()
      await plane.sleep(warmUpS)
      await experiment.run(probes)
      return JSON.parse(JSON.stringify(probes.#results))
    })
  }

  record(name: string, result: unknown): void {
    this.#results[`${this.#name}: ${name}`] = result
  }

  /** Makes delays count from now. */
  mark(): void {
    this.#markS = this.plane.nowS()
  }

  get elapsedS(): number {
    return this.plane.nowS() - this.#markS
  }

  async inject(...faults: PlaneFault[]): Promise<void> {
    this.mark() // A watch can end before the injection returns.
    await Promise.all(faults.map(fault => this.plane.inject(fault)))
    this.mark()
  }

  async heal(component?: string): Promise<void> {
    await this.plane.heal(component)
    this.mark()
  }

  /** Waits until that many seconds have passed since the mark. */
  at(seconds: number): Promise<void> {
    return this.plane.sleep(Math.max(0, seconds - this.elapsedS))
  }

  /** Resolves to the delay from the mark until the condition holds, or to `never` at `limitS`. */
  async when(isTrue: () => unknown, limitS: number) {
    for (; this.elapsedS < limitS; await this.plane.sleep(pollS)) if (await isTrue()) return delay(this.elapsedS)
    return 'never'
  }

  /** Waits for something that the experiment needs. */
  require(description: string, isTrue: () => unknown): Promise<void> {
    return waitUntil(this.plane, description, async () => isTrue())
  }

  async send(method, path: string, body?: unknown, { server = 1, timeoutS = 5 }: SendOptions = {}): Promise<Response> {
    const startedS = this.plane.nowS()
    const { status, text } = await this.plane.send({ method, path, body, server, timeoutS })
    return { status, body: text.startsWith('{') ? JSON.parse(text) : text, seconds: this.plane.nowS() - startedS }
  }

  /**
   * Resolves to the object, or to undefined if the request fails. One that hangs is repeated, because another may not.
   */
  async get(path: string, { server = 1, timeoutS = 10 }: SendOptions = {}): Promise<any> {
    for (let leftS = timeoutS; leftS > 0; leftS -= attemptS) {
      const { status, body } = await this.send('GET', path, undefined, { server, timeoutS: Math.min(leftS, attemptS) })
      if (status !== 'no response') return status === 200 ? body : undefined
    }
    return undefined
  }

  async list(path: string): Promise<any[]> {
    return (await this.get(path))?.items ?? []
  }

  /** Sends a request that must succeed, and resolves to the object. */
  async request(method, path: string, body?: unknown, server = 1): Promise<any> {
    const response = await this.send(method, path, body, { server, timeoutS: 60 })
    if (!(Number(response.status) < 300))
      throw new Error(`${method} ${path}: ${response.status} ${response.body?.message}`)
    return response.body
  }

  /** Resolves when the response has begun. `path` has a query that asks for a watch. */
  watch(path: string, server = 1): Promise<Watch> {
    const watch: Watch = { events: [], end: 'open' }
    return new Promise(resolve => {
      this.plane.watch(server, path, {
        onOpen: () => resolve(watch),
        onEvent: event => watch.events.push(event),
        onEnd: how => {
          watch.end = { how, ...delay(this.elapsedS) }
          resolve(watch)
        }
      })
    })
  }

  /** Watches ConfigMaps from a version for two seconds. Resolves to the events, or to the status that rejected it. */
  async resume(resourceVersion: string, server: number) {
    const watch = await this.watch(`${configMaps}?watch=1&resourceVersion=${resourceVersion}`, server)
    await this.plane.sleep(2)
    const isRejected = watch.end !== 'open' && watch.end.how !== 'closed'
    return isRejected ? watch.end.how : summariesOf(watch)
  }

  /** Resolves to the distinct reasons of the Events about an object. */
  async reasonsOf(name: string): Promise<string[]> {
    const { items } = await this.request('GET', `/api/v1/events?fieldSelector=involvedObject.name%3D${name}`)
    return [...new Set(items.map(({ reason }) => reason))].sort()
  }
}

export const summariesOf = ({ events }: Watch): string[] =>
  events.map(({ type, object }) => `${type} ${type === 'ERROR' ? object.code : (object.metadata.name ?? '')}`.trim())
