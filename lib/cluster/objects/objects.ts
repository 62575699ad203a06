// Serves the API group kabuki.dev to the API servers. The main thread holds its actors and faults.

import { FaultError } from '../../faults/index.js'
import type { OwnAnswer, OwnObject, OwnRefusal, OwnRequest } from '../../kubernetes/apiserver/index.js'
import type { OwnPlural } from '../../kubernetes/names/index.js'
import type { StatusSource } from '../control/status.js'
import { statusOf } from '../control/status.js'
import type { FaultDriver } from '../faults/driver.js'
import { actorObjects } from './actors.js'
import { FaultObjects } from './faults.js'
import { Journal } from './journal.js'

type Write = Extract<OwnRequest, { readonly object: OwnObject }>

/** Watches reuse the last poll for this long, or for five times the poll's duration if that is longer. */
const sharedMs = 200
/** How long a deleted actor stays hidden if it has not restarted yet. */
const hiddenMs = 10_000

export class Objects {
  readonly #faults: FaultObjects
  /**
   * The time until which each deleted actor is hidden, by UID. If kubectl saw the deleted incarnation again, it could
   * miss the deletion and wait forever.
   */
  readonly #hidden = new Map<string | undefined, number>()
  readonly #views: Readonly<Record<OwnPlural, View>>

  constructor(cluster: StatusSource, driver: FaultDriver) {
    const faults = new FaultObjects(cluster, driver)
    const start = `${cluster.id} ${Date.now()}`
    this.#faults = faults
    this.#views = {
      actors: new View(async () => this.#shown(actorObjects((await statusOf(cluster)).actors, start))),
      faults: new View(() => faults.all())
    }
  }

  async answer(request: OwnRequest): Promise<OwnAnswer> {
    const view = this.#views[request.plural]
    const { journal } = view
    if (request.verb !== 'watch' || view.isStale) await view.look()
    if (request.verb === 'list') {
      const items = request.name === undefined ? journal.objects : [journal.get(request.name) ?? []].flat()
      return { revision: journal.revision, items }
    }
    if (request.verb === 'watch') {
      const changes = journal.since(request.since)
      return { revision: journal.revision, ...(changes === undefined ? { refusal: { reason: 'Expired' } } : { changes }) }
    }
    const written = await this.#write(request, view).catch(error => refusalOf(request, error))
    return { revision: journal.revision, ...('reason' in written ? { refusal: written } : { items: [written] }) }
  }

  async #write({ verb, plural, object, isDryRun, through }: Write, view: View): Promise<OwnObject | OwnRefusal> {
    const { name = '', uid, resourceVersion } = object.metadata
    const stored = async (otherwise: OwnObject): Promise<OwnObject> => {
      if (isDryRun) return otherwise
      await view.look()
      return view.journal.get(name) ?? otherwise
    }
    if (verb === 'create')
      return this.#faults.has(name) ? { reason: 'AlreadyExists' } : stored(await this.#faults.create(object, isDryRun, through))
    const found = view.journal.get(name)
    if (found === undefined || (plural === 'faults' && !this.#faults.has(name))) return { reason: 'NotFound' }
    if ((uid && uid !== found.metadata.uid) || (resourceVersion && resourceVersion !== found.metadata.resourceVersion))
      return { reason: 'Conflict' }
    if (verb === 'update') return stored({ ...found, metadata: this.#faults.update(object, isDryRun) })
    if (plural === 'actors') await this.#faults.inject({ action: 'kill', targets: [String(found.status?.address)] }, isDryRun, through)
    else if (!isDryRun) await this.#faults.delete(name)
    if (plural === 'actors' && !isDryRun) this.#hidden.set(found.metadata.uid, performance.now() + hiddenMs)
    return found
  }

  #shown(actors: readonly OwnObject[]): OwnObject[] {
    for (const [uid, untilMs] of this.#hidden) if (untilMs < performance.now()) this.#hidden.delete(uid)
    return actors.filter(({ metadata }) => !this.#hidden.has(metadata.uid))
  }
}

function refusalOf({ verb }: Write, error: unknown): OwnRefusal {
  if (!(error instanceof FaultError)) throw error
  const { message, path } = error
  return verb === 'delete' ? { reason: 'Conflict', message } : { reason: 'Invalid', message, path: ['spec', ...path] }
}

/** The objects of one kind. Polls run one at a time, so that an older result never overwrites a newer one. */
class View {
  readonly journal = new Journal(Date.now() * 100) // A resource version has at most 15 digits.
  readonly #read: () => Promise<readonly OwnObject[]>
  #last: Promise<void> = Promise.resolve()
  #freshUntilMs = 0

  constructor(read: () => Promise<readonly OwnObject[]>) {
    this.#read = read
  }

  get isStale(): boolean {
    return performance.now() > this.#freshUntilMs
  }

  look(): Promise<void> {
    const look = async (): Promise<void> => {
      const beganMs = performance.now()
      this.journal.see(await this.#read())
      this.#freshUntilMs = beganMs + Math.max(sharedMs, 5 * (performance.now() - beganMs))
    }
    this.#last = this.#last.then(look, look)
    return this.#last
  }
}
