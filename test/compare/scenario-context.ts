// Runs a scenario in its own namespace on both servers. Each step is sent to both, and the responses are compared.
//
// A path is either absolute or starts with a resource. For example, `pods/a/status` is in the scenario's namespace, and
// `nodes/a` is cluster-scoped.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Kind } from '../../lib/kubernetes/kinds/index.js'
import {
  onBoth,
  type Pair,
  type Request,
  type Server,
  type ServerResponse,
  type WatchEvent
} from './api-server-client.js'
import type { Report } from './report.js'
import { kinds } from './version.js'

export interface Scenario<S = ScenarioContext> {
  /** This is also the name of the scenario's namespace. */
  readonly name: string
  play(context: S): Promise<unknown>
}

/** Reads an object from the server for which a request body is being built. */
export type ObjectReader = (path: string) => Promise<any>
/** A function builds the body separately for each server, because UIDs and resource versions differ. */
type Body = object | string | ((read: ObjectReader) => Promise<object>)
type Headers = NonNullable<Request['headers']>

const pollMs = 250
/** A state that is equal on both servers counts as final once it has not changed for this long. */
const stableMs = 1500
/**
 * A difference counts as final once it has not changed for this long. Upstream's controllers batch their work and back
 * off for ten seconds, and the machine may be busy.
 */
const mismatchTimeoutMs = 30_000
const waitMsMax = 120_000

export class ScenarioContext {
  readonly namespace: string
  protected readonly servers: Pair<Server>
  protected readonly report: Report

  constructor(servers: Pair<Server>, report: Report, namespace: string) {
    this.servers = servers
    this.report = report
    this.namespace = namespace
  }

  /** Creates the namespace and its default service account. */
  async setUp(): Promise<void> {
    await this.post('namespaces', { metadata: { name: this.namespace } })
    await this.post('serviceaccounts', { metadata: { name: 'default' } })
  }

  get = (path: string, headers?: Headers) => this.send('GET', path, undefined, headers)
  post = (path: string, body: Body, headers?: Headers) => this.send('POST', path, body, headers)
  put = (path: string, body: Body) => this.send('PUT', path, body)
  delete = (path: string, body?: Body) => this.send('DELETE', path, body)
  patch = (path: string, body: Body, type = 'merge-patch+json') =>
    this.send('PATCH', path, body, { 'content-type': `application/${type}` })
  apply = (path: string, manager: string, body: Body, force = false) =>
    this.patch(`${path}?fieldManager=${manager}${force ? '&force=true' : ''}`, body, 'apply-patch+yaml')

  async send(
    method: Request['method'],
    path: string,
    body?: Body,
    headers: Headers = {}
  ): Promise<Pair<ServerResponse>> {
    const responses = await onBoth(this.servers, async server => {
      const resolvedBody = typeof body === 'function' ? await body((at: string) => this.read(server, at)) : body
      return await server.send({ method, path: this.pathOf(path), body: resolvedBody, headers })
    })
    const sent = body === undefined || typeof body === 'function' ? '' : `of ${JSON.stringify(body)}`
    this.report.compare(`${this.namespace}: ${method} ${path}`, this.comparable(responses), sent)
    return responses
  }

  /** Compares a projection of each server's response, instead of the whole body. */
  async view(path: string, project: (body: any) => unknown, headers: Headers = {}): Promise<void> {
    const request: Request = { method: 'GET', path: this.pathOf(path), headers }
    this.report.compare(
      `${this.namespace}: GET ${path}`,
      await onBoth(this.servers, async server => project((await server.send(request)).body))
    )
  }

  /** Runs a function against each server, and compares the results. */
  async compute(step: string, resultOf: (server: Server) => Promise<unknown>): Promise<void> {
    this.report.compare(`${this.namespace}: ${step}`, await onBoth(this.servers, resultOf))
  }

  /**
   * Starts a watch, and returns a function that compares the events so far. It starts from the cache, because with etcd
   * before 3.4.31 a real server cannot start a watch at the latest state.
   */
  async watch(path: string): Promise<() => Promise<void>> {
    const events = await onBoth(this.servers, async server => {
      const received: WatchEvent[] = []
      await server.watch(`${this.pathOf(path)}${path.includes('?') ? '&' : '?'}watch=1&resourceVersion=0`, event =>
        received.push(event)
      )
      return received
    })
    return () => this.compareWhenStable(`WATCH ${path}`, async () => events)
  }

  /**
   * Waits until a condition holds for an object on both servers. If the object is missing, the condition receives a
   * Status.
   */
  async until(path: string, condition: (object: any) => boolean): Promise<void> {
    const deadline = Date.now() + waitMsMax
    await onBoth(this.servers, async server => {
      while (!condition(await this.read(server, path))) {
        if (Date.now() > deadline)
          throw new Error(`${server === this.servers[0] ? 'upstream' : 'kabuki'} never had ${path} so: ${condition}`)
        await sleep(pollMs)
      }
    })
  }

  /**
   * Polls `snapshot`, and compares its results once they are stable or the wait times out. `isBehind` returns true
   * while a controller has not started its work, in which case stable results may still change.
   */
  protected async compareWhenStable(
    step: string,
    snapshot: () => Promise<Pair<unknown>>,
    isBehind = () => false
  ): Promise<void> {
    const location = `${this.namespace}: ${step}`
    const deadline = Date.now() + waitMsMax
    let [before, changedMs] = ['', 0]
    for (; ; await sleep(pollMs)) {
      const views = await snapshot()
      const text = JSON.stringify(views)
      if (text !== before) [before, changedMs] = [text, Date.now()]
      const unchangedMs = Date.now() - changedMs
      const isFinal =
        unchangedMs > mismatchTimeoutMs ||
        (unchangedMs > stableMs && !isBehind() && this.report.unknown(location, views).length === 0)
      if (isFinal || Date.now() > deadline) return this.report.compare(location, views)
    }
  }

  protected comparable(responses: Pair<ServerResponse>): Pair<unknown> {
    return toComparable(responses)
  }

  protected pathOf(path: string): string {
    if (path.startsWith('/')) return path
    const [plural = ''] = path.split(/[/?]/)
    return collectionOf(kindByPlural(plural), this.namespace) + path.slice(plural.length)
  }

  private async read(server: Server, path: string): Promise<any> {
    return (await server.send({ method: 'GET', path: this.pathOf(path) })).body
  }
}

export function kindByPlural(plural: string): Kind {
  const kind = kinds.find(candidate => candidate.plural === plural)
  if (kind === undefined) throw new Error(`no resource is called ${plural}`)
  return kind
}

/** Returns the path of a kind's collection. Without a namespace, the path covers all namespaces. */
export function collectionOf({ group, version, namespaced, plural }: Kind, namespace?: string): string {
  const root = group === '' ? `/api/${version}` : `/apis/${group}/${version}`
  return `${root}${namespaced && namespace !== undefined ? `/namespaces/${namespace}` : ''}/${plural}`
}

/**
 * Prepares two responses for comparison. If the status codes differ, each is reduced to one line. `errorKey` returns
 * the key of a validation error.
 */
export function toComparable(responses: Pair<ServerResponse>, errorKey = (text: string) => text): Pair<unknown> {
  const [real, ours] = responses
  const brief = ({ status, body }: ServerResponse) => ({
    answer: `${status} ${body?.message ?? (typeof body === 'string' ? body : '')}`.trim()
  })
  return real.status === ours.status
    ? [withKeyedErrors(real, errorKey), withKeyedErrors(ours, errorKey)]
    : [brief(real), brief(ours)]
}

/**
 * Keys the validation errors of a 422 response by their text, and records their order separately. They are removed from
 * the message, which repeats them.
 */
function withKeyedErrors(response: ServerResponse, errorKey: (text: string) => string): object {
  const { message, details, ...body } = response.body ?? {}
  if (response.status !== 422 || !(details?.causes?.length > 0)) return response
  const texts: string[] = details.causes.map((cause: any) => `${cause.field}: ${cause.message}`)
  const faults = Object.fromEntries(
    texts.map((text, index) => [`[${errorKey(text)}]`, { reason: details.causes[index].reason, text }])
  )
  const head = message.slice(0, message.indexOf(' is invalid: '))
  return {
    ...response,
    body: { ...body, head, details: { ...details, causes: null } },
    faults,
    order: texts.join(', ')
  }
}
