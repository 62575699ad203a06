// Builds runs from a script instead of a cluster. A test specifies each write and its author, and this file maintains
// the resulting objects and request history.

import type { Plan, RecordedRun } from '../../../../lib/testing/explore/analysis/index.js'

let runCount = 0
let uidCount = 0

const letters = 'bcdfghjklmnpqrstvwxz'
const versions = {
  Widget: 'example.com/v1',
  Deployment: 'apps/v1',
  StatefulSet: 'apps/v1',
  ControllerRevision: 'apps/v1',
  Job: 'batch/v1'
}
const isMap = value => typeof value === 'object' && value !== null && !Array.isArray(value)

/** Applies a JSON merge patch. */
function mergePatch(object, patch) {
  const result = { ...object }
  for (const [name, value] of Object.entries(patch))
    if (value === null) delete result[name]
    else result[name] = isMap(value) ? mergePatch(object?.[name], value) : value
  return result
}

export class RunScript {
  /** A unique run number, which gives each run different names, times and addresses. */
  readonly number = ++runCount
  readonly user = this.#writer()
  readonly kubernetes = this.#writer()
  readonly operator = this.#writer('operator')
  /** Fields that are copied into the run unchanged. */
  readonly facts: any = { exits: [], broken: [], log: '', patienceMs: 4_000 }
  /** The time at which the runner sees the next changes. */
  nowMs = 0
  readonly #steps: any[] = []
  readonly #objects = new Map<string, any>()
  readonly #history: any[] = []
  #phase: any
  #revision = 100
  #suffixCount = 0

  /** Returns five characters that look like the suffix of a generated name. */
  randomSuffix = () =>
    Array.from(String(10_000 + this.number * 37 + ++this.#suffixCount).slice(-5), digit => letters[digit]).join('')
  time = () => new Date(1_800_000_000_000 + this.number * 1_000).toISOString()
  get = (key: string) => this.#objects.get(key)

  ownedBy(key: string) {
    const { apiVersion, kind, metadata } = this.get(key)
    return { ownerReferences: [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }] }
  }

  step(name: string, overrides = {}) {
    const role = ['start', 'delete', 'again'].includes(name) ? name : 'user'
    this.#steps.push(
      this.#startPhase({
        name,
        role,
        isUnseen: false,
        watched: ['widgets.example.com'],
        listedAtAnyVersion: [],
        ...overrides
      })
    )
  }

  restart() {
    this.#steps.at(-1).restart = this.#startPhase({})
  }

  fire() {
    this.facts.fired = { step: this.#steps.at(-1).name, revision: this.#revision }
  }

  depose() {
    this.facts.deposed = { user: 'operator', revision: this.#revision }
  }

  fail(verb: string, resource: string, code: number) {
    this.#phase.requests.push({
      verb,
      resource,
      subresource: '',
      namespace: 'default',
      name: 'web',
      code,
      changed: false,
      changes: []
    })
  }

  /** Sets fields of the current step. */
  record(fields: object) {
    Object.assign(this.#phase, fields)
  }

  exec(pod: string, line: string) {
    this.#phase.commands.push({ namespace: 'default', name: pod, command: line.split(' ') })
  }

  run(plan?: Partial<Plan>): RecordedRun {
    this.#startPhase({})
    const fullPlan = plan && { id: `${plan.kind}:${plan.step}`, text: '', why: '', ...plan }
    return {
      steps: this.#steps,
      history: this.#history,
      marks: [],
      ms: 0,
      ...this.facts,
      ...(fullPlan && { plan: fullPlan })
    }
  }

  #startPhase(overrides) {
    if (this.#phase) this.#phase.objects = [...this.#objects.values()]
    this.#phase = {
      requests: [],
      changes: [],
      commands: [],
      objects: [],
      isAtRest: true,
      ms: 0,
      silenceMs: 0,
      ...overrides
    }
    return this.#phase
  }

  /** An object's key has the form "Secret web", or "Secret shop/web" outside the default namespace. */
  #writer(user?: string) {
    const write = (verb: string, type: string, key: string, object) => {
      const revision = ++this.#revision
      const previous = this.get(key)
      if (type === 'deleted') this.#objects.delete(key)
      else this.#objects.set(key, object)
      this.#phase.changes.push({ revision, key, type, object, previous, polledMs: this.nowMs })
      const target = {
        apiGroup: '',
        resource: `${object.kind.toLowerCase()}s`,
        subresource: '',
        namespace: object.metadata.namespace,
        name: object.metadata.name
      }
      const entry = {
        ...target,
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
      const [kind = '', qualifiedName = ''] = key.split(' ')
      const [name, namespace = 'default'] = qualifiedName.split('/').reverse()
      const uid = `${String(++uidCount).padStart(8, 'a')}-0000-4000-8000-000000000000`
      const fresh = {
        apiVersion: versions[kind] ?? 'v1',
        kind,
        metadata: { name, namespace, uid, creationTimestamp: this.time() }
      }
      const old = this.get(key)
      write(old ? 'update' : 'create', old ? 'updated' : 'created', key, mergePatch(old ?? fresh, patch))
    }
    const remove = (key: string) => write('delete', 'deleted', key, this.get(key))
    const replace = (key: string, patch = {}) => {
      const { uid: _, ...metadata } = this.get(key).metadata
      const object = { ...this.get(key), metadata }
      remove(key)
      put(key, mergePatch(object, patch))
    }
    return { put, remove, replace }
  }
}
