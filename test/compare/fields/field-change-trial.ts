// A trial creates one object on both servers, and changes one of its fields step by step until the servers differ.

import { setTimeout as sleep } from 'node:timers/promises'
import { onBoth, type Pair, type Request, type Server, type ServerResponse } from '../api-server-client.js'
import { areEquivalent } from '../difference.js'
import { isReconciled, primarySubresourceOf, type Subject, withIdentity } from './compared-kinds.js'
import { type Method, requestFor } from './requests.js'
import { sampleOf, type ValueName, valueByName } from './samples.js'
import { type Field, valueAt, withValue } from './schema-fields.js'

export interface TrialStep {
  readonly value: ValueName
  readonly method: Method
  readonly subresource: string
  readonly manager: 'one' | 'two'
  readonly force: boolean
}

export interface Trial {
  readonly subject: Subject
  readonly field: Field
  /** A valid object that has the field. */
  readonly sample: any
  /**
   * How the field manager "one" creates the object. With 'bare', the smallest valid object of the kind is used instead
   * of the sample.
   */
  readonly creation: { readonly value: ValueName | 'bare'; readonly isApplied: boolean }
  readonly steps: readonly TrialStep[]
  /** If true, controllers are running, and the workload's number of revisions is compared instead of the object. */
  readonly countsRevisions: boolean
}

export interface TrialResult {
  /** The index of the last step that ran; -1 is the creation. */
  readonly last: number
  /** Whether upstream accepted the valid value. */
  readonly acceptedValid: boolean
  /** Whether the last step changed nothing upstream, except for `managedFields` and `generation`. */
  readonly isNoOp: boolean
  /** The results of both servers after the last step, if they differ. */
  readonly views?: Pair<unknown>
  /** The requests that upstream got. */
  readonly requests: readonly Request[]
}

const pollMs = 40
const recheckIntervalMs = 200
const rechecksMax = 10
const triesMax = 5
const waitMsMax = 120_000

let objectCount = 0

export async function runTrial(servers: Pair<Server>, trial: Trial): Promise<TrialResult> {
  const number = ++objectCount
  const sides: Pair<Side> = [new Side(servers[0], trial, number), new Side(servers[1], trial, number)]
  const [real] = sides
  let last = -1
  let views = comparable(await onBoth(sides, side => side.create()))
  let differs = !areEquivalent(...views)
  for (const step of real.isCreated ? trial.steps : []) {
    if (differs) break
    last++
    // `managedFields` entries are sorted by the second in which they were written. Skip the step if their order differs
    // between the servers.
    if (trial.field.path[1] === 'managedFields' && real.managers !== sides[1].managers) continue
    views = comparable(await onBoth(sides, side => side.runStep(step)))
    // A workload can roll out without a new generation, so there is no signal for when its controller is done.
    for (
      let rechecks = trial.countsRevisions ? rechecksMax : 0;
      rechecks > 0 && 'revisions' in views[0] && !areEquivalent(...views);
      rechecks--
    ) {
      await sleep(recheckIntervalMs)
      views = await onBoth(sides, side => side.revisions())
    }
    differs = !areEquivalent(...views)
  }
  await onBoth(sides, side => side.remove())
  return {
    last,
    acceptedValid: real.acceptedValid,
    isNoOp: real.isNoOp,
    requests: real.requests,
    ...(differs && { views })
  }
}

interface Result {
  readonly status: number
  readonly message: string
  readonly view: object
}

/**
 * If the status codes differ, each result is reduced to one line. Errors with the same status code are compared no
 * further, except for the conflicts of an apply.
 */
function comparable([real, ours]: Pair<Result>): Pair<object> {
  const brief = ({ status, message }: Result) => ({ answer: `${status} ${message}`.trim() })
  return real.status === ours.status ? [real.view, ours.view] : [brief(real), brief(ours)]
}

/** Runs a trial against one server. */
class Side {
  readonly requests: Request[] = []
  acceptedValid = false
  readonly #server: Server
  readonly #trial: Trial
  readonly #number: number
  readonly #sample: any
  readonly #path: string
  #stored: any
  #lastChange: Pair<unknown> | undefined

  constructor(server: Server, trial: Trial, number: number) {
    this.#server = server
    this.#trial = trial
    this.#number = number
    this.#sample = withIdentity(trial.subject, trial.sample, number)
    this.#path = `${trial.subject.collection}/${this.#sample.metadata.name}`
  }

  get isCreated(): boolean {
    return this.#stored !== undefined
  }

  get managers(): string {
    return String(
      this.#stored?.metadata.managedFields?.map((entry: any) => [entry.manager, entry.operation, entry.subresource])
    )
  }

  get isNoOp(): boolean {
    const [before, after] =
      this.#lastChange?.map(object =>
        ['managedFields', 'generation'].reduce((rest, name) => withValue(rest, ['metadata', name], undefined), object)
      ) ?? []
    return before !== undefined && areEquivalent(before, after)
  }

  async create(): Promise<Result> {
    const { subject, field, creation } = this.#trial
    const { parent = subject, collection } = subject
    const primarySubresource = primarySubresourceOf(subject, field.path)
    // A trial of `metadata` or `metadata.name` also starts from the bare object, which has the name that later steps
    // need.
    const isBare =
      creation.value === 'bare' || parent !== subject || ['metadata', 'metadata.name'].includes(field.path.join('.'))
    let body = isBare
      ? withIdentity(parent, sampleOf(parent.schema), this.#number)
      : withValue(this.#sample, field.path, this.#value(creation.value as ValueName))
    if (primarySubresource === 'ephemeralcontainers') body = withValue(body, field.path.slice(0, 2), undefined)
    const headers = { 'content-type': 'application/apply-patch+yaml' }
    const response = await this.#send(
      creation.isApplied
        ? { method: 'PATCH', path: `${this.#path}?fieldManager=one`, body, headers }
        : { method: 'POST', path: `${collection}?fieldManager=one`, body }
    )
    if (response.status >= 300) return failure(response)
    this.acceptedValid = primarySubresource === '' && creation.value === 'valid'
    this.#stored =
      isReconciled(subject) && !response.body.metadata.deletionTimestamp
        ? await this.#until(hasFinalConditions)
        : response.body
    return await this.#success(response, { object: response.body })
  }

  async runStep(step: TrialStep, tries = 1): Promise<Result> {
    const { value, method, subresource, manager, force } = step
    const { subject, field } = this.#trial
    const path = subresource === '' ? this.#path : `${this.#path}/${subresource}`
    const current = subject.parent === undefined && !isReconciled(subject) ? this.#stored : await this.#get(path)
    const request = requestFor(method, {
      schema: subject.schema,
      path: field.path,
      value: this.#value(value),
      sample: this.#sample,
      current
    })
    // A real write would race with the controller that it wakes.
    const isDry = isReconciled(subject)
    const query = `fieldManager=${manager}${force && method.startsWith('apply') ? '&force=true' : ''}${isDry ? '&dryRun=All' : ''}`
    const response = await this.#send({ ...request, path: `${path}?${query}` })
    // Retry a conflict if a controller has written the object since it was read.
    const mayRetry = isDry && response.status === 409 && tries < triesMax
    if (mayRetry && (await this.#get(path)).metadata.resourceVersion !== current.metadata.resourceVersion)
      return await this.runStep(step, tries + 1)
    if (response.status >= 300) return failure(response)
    this.acceptedValid ||= value === 'valid' && subresource === primarySubresourceOf(subject, field.path)
    const object = subject.parent === undefined ? response.body : await this.#get(this.#path)
    this.#lastChange = [this.#stored, object]
    if (!isDry) this.#stored = object
    return await this.#success(response, { object, ...(subject.parent && { scale: response.body }) })
  }

  async remove(): Promise<void> {
    if (this.isCreated)
      await this.#server.send({ method: 'DELETE', path: `${this.#path}?propagationPolicy=Background` })
  }

  #value(name: ValueName): unknown {
    const { path, schema } = this.#trial.field
    // The server chooses the values of these fields.
    const isServerAssigned = path.length === 2 && ['metadata.uid', 'metadata.resourceVersion'].includes(path.join('.'))
    if (isServerAssigned && name === 'other') return '1'
    return valueByName(
      name,
      schema,
      isServerAssigned ? (valueAt(this.#stored, path) ?? '') : valueAt(this.#sample, path)
    )
  }

  async #success({ status }: ServerResponse, view: object): Promise<Result> {
    return { status, message: '', view: this.#trial.countsRevisions ? await this.revisions() : view }
  }

  /**
   * Waits for the workload's controller, and returns the number of revisions and the highest revision number, which
   * every rollout raises.
   */
  async revisions(): Promise<object> {
    const workload = await this.#until(object => object.status.observedGeneration === object.metadata.generation)
    const { metadata, kind } = workload
    const plural = kind === 'Deployment' ? 'replicasets' : 'controllerrevisions'
    const { items } = await this.#get(`/apis/apps/v1/namespaces/${metadata.namespace}/${plural}`)
    const revisions = items
      .filter((item: any) => item.metadata.ownerReferences?.[0].uid === metadata.uid)
      .map((item: any) => item.revision ?? Number(item.metadata.annotations['deployment.kubernetes.io/revision']))
    // Updates are unconditional, since the controller goes on writing.
    this.#stored = withValue(workload, ['metadata', 'resourceVersion'], undefined)
    return { revisions: revisions.length, rollouts: Math.max(...revisions) }
  }

  async #until(condition: (object: any) => boolean): Promise<any> {
    for (const deadline = Date.now() + waitMsMax; ; await sleep(pollMs)) {
      const object = await this.#get(this.#path)
      if (condition(object)) return object
      if (Date.now() > deadline) throw new Error(`no controller responded to ${JSON.stringify(object)}`)
    }
  }

  async #get(path: string): Promise<any> {
    return (await this.#server.send({ method: 'GET', path })).body
  }

  #send(request: Request): Promise<ServerResponse> {
    this.requests.push(request)
    return this.#server.send(request)
  }
}

const hasFinalConditions = ({ kind, status: { conditions } }: any): boolean =>
  conditions?.some(
    (entry: any) =>
      kind !== 'CustomResourceDefinition' || (entry.type === 'Established' && entry.reason !== 'Installing')
  )

function failure({ status, body }: ServerResponse): Result {
  const conflicts =
    status === 409 ? body.details?.causes?.map(({ field, message }: any) => `${field}: ${message}`) : undefined
  return {
    status,
    message: body?.message ?? '',
    view: conflicts === undefined ? {} : { conflicts: conflicts.sort().join(', ') }
  }
}
