// Builds runs from a script instead of a cluster. A test specifies each write and its author, and this file maintains
// the resulting objects and request history.

import type { Plan, Run } from '../../lib/explore/analysis/index.js'

let runs = 0
let uids = 0

const letters = 'bcdfghjklmnpqrstvwxz'
const versions = { Widget: 'example.com/v1', Deployment: 'apps/v1', StatefulSet: 'apps/v1', ControllerRevision: 'apps/v1', Job: 'batch/v1' }
const isMap = value => typeof value === 'object' && value !== null && !Array.isArray(value)

/** Applies a JSON merge patch. */
function merged(object, patch) {
  const result = { ...object }
  for (const [name, value] of Object.entries(patch))
    if (value === null) delete result[name]
    else result[name] = isMap(value) ? merged(object?.[name], value) : value
  return result
}

export class Script {
  /** A unique run number, which gives each run different names, times and addresses. */
  readonly number = ++runs
  readonly user = this.#writer()
  readonly kubernetes = this.#writer()
  readonly operator = this.#writer('operator')
  /** Fields that are copied into the run unchanged. */
  readonly facts: any = { exits: [], broken: [], log: '', patienceMs: 4_000 }
  readonly #steps: any[] = []
  readonly #objects = new Map<string, any>()
  readonly #history: any[] = []
  #phase: any
  #revision = 100
  #words = 0

  /** Returns five characters that look like the suffix of a generated name. */
  word = () => Array.from(String(10_000 + this.number * 37 + ++this.#words).slice(-5), digit => letters[digit]).join('')
  time = () => new Date(1_800_000_000_000 + this.number * 1_000).toISOString()
  get = (key: string) => this.#objects.get(key)

  ownedBy(key: string) {
    const { apiVersion, kind, metadata } = this.get(key)
    return { ownerReferences: [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }] }
  }

  step(name: string, more = {}) {
    const role = ['start', 'delete', 'again'].includes(name) ? name : 'user'
    this.#steps.push(this.#begin({ name, role, isUnseen: false, watched: ['widgets.example.com'], listedAtAnyVersion: [], ...more }))
  }

  restart() {
    this.#steps.at(-1).restart = this.#begin({})
  }

  fire() {
    this.facts.fired = { step: this.#steps.at(-1).name, revision: this.#revision }
  }

  depose() {
    this.facts.deposed = { user: 'operator', revision: this.#revision }
  }

  fail(verb: string, resource: string, code: number) {
    this.#phase.requests.push({ verb, resource, subresource: '', namespace: 'default', name: 'web', code, changed: false, changes: [] })
  }

  exec(pod: string, line: string) {
    this.#phase.commands.push({ namespace: 'default', name: pod, command: line.split(' ') })
  }

  run(plan?: Partial<Plan>): Run {
    this.#begin({})
    const whole = plan && { id: `${plan.kind}:${plan.step}`, text: '', why: '', ...plan }
    return { steps: this.#steps, history: this.#history, marks: [], ms: 0, ...this.facts, ...(whole && { plan: whole }) }
  }

  #begin(more) {
    if (this.#phase) this.#phase.objects = [...this.#objects.values()]
    this.#phase = { requests: [], changes: [], commands: [], objects: [], isAtRest: true, ms: 0, silenceMs: 0, ...more }
    return this.#phase
  }

  /** An object's key has the form "Secret web", or "Secret shop/web" outside the default namespace. */
  #writer(user?: string) {
    const write = (verb: string, type: string, key: string, object) => {
      const revision = ++this.#revision
      if (type === 'deleted') this.#objects.delete(key)
      else this.#objects.set(key, object)
      this.#phase.changes.push({ revision, key, type, object })
      const about = {
        apiGroup: '',
        resource: `${object.kind.toLowerCase()}s`,
        subresource: '',
        namespace: object.metadata.namespace,
        name: object.metadata.name
      }
      const entry = {
        ...about,
        user,
        verb,
        revision,
        sequence: revision,
        atMs: revision,
        tookMs: 0,
        changed: true,
        changes: [{ type, revision }]
      }
      this.#history.push(entry)
      if (user) this.#phase.requests.push(entry)
    }
    const put = (key: string, patch = {}) => {
      const [kind = '', place = ''] = key.split(' ')
      const [name, namespace = 'default'] = place.split('/').reverse()
      const uid = `${String(++uids).padStart(8, 'a')}-0000-4000-8000-000000000000`
      const fresh = {
        apiVersion: versions[kind] ?? 'v1',
        kind,
        metadata: { name, namespace, uid, creationTimestamp: this.time() }
      }
      const old = this.get(key)
      write(old ? 'update' : 'create', old ? 'updated' : 'created', key, merged(old ?? fresh, patch))
    }
    const remove = (key: string) => write('delete', 'deleted', key, this.get(key))
    const replace = (key: string, patch = {}) => {
      const { uid: _, ...metadata } = this.get(key).metadata
      const object = { ...this.get(key), metadata }
      remove(key)
      put(key, merged(object, patch))
    }
    return { put, remove, replace }
  }
}
