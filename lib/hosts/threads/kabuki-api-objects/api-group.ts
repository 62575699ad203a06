// Serves the API group kabuki.dev to the API servers. The main thread holds its actors and faults.

import { FaultError } from '../../../faults/index.js'
import type {
  KabukiApiRejection,
  KabukiApiRequest,
  KabukiApiResponse,
  KabukiObject
} from '../../../kubernetes/apiserver/index.js'
import type { KabukiPlural } from '../../../kubernetes/names/index.js'
import type { StatusSource } from '../control/status.js'
import { collectClusterStatus } from '../control/status.js'
import type { FaultDriver } from '../faults/fault-injector-driver.js'
import { actorObjects } from './actors.js'
import { FaultObjects } from './faults.js'
import { ObjectJournal } from './watch-change-log.js'

type WriteRequest = Extract<KabukiApiRequest, { readonly object: KabukiObject }>

/** Watches reuse the last poll for this long, or for five times the poll's duration if that is longer. */
const cacheMsMin = 200
/** How long a deleted actor stays hidden if it has not restarted yet. */
const hiddenMs = 10_000

export class KabukiApiGroup {
  readonly #runtime: StatusSource['runtime']
  readonly #faults: FaultObjects
  /**
   * The time until which each deleted actor is hidden, by UID. If kubectl saw the deleted incarnation again, it could
   * miss the deletion and wait forever.
   */
  readonly #hiddenUntilMs = new Map<string | undefined, number>()
  readonly #resources: Readonly<Record<KabukiPlural, PolledResource>>

  constructor(cluster: StatusSource, driver: FaultDriver) {
    const faults = new FaultObjects(cluster, driver)
    const startId = `${cluster.id} ${Date.now()}`
    this.#runtime = cluster.runtime
    this.#faults = faults
    this.#resources = {
      actors: new PolledResource(async () =>
        this.#withoutHidden(actorObjects((await collectClusterStatus(cluster)).actors, startId))
      ),
      faults: new PolledResource(() => faults.all())
    }
  }

  async handleRequest(request: KabukiApiRequest): Promise<KabukiApiResponse> {
    const resource = this.#resources[request.plural]
    const { journal } = resource
    if (request.verb !== 'watch' || resource.isStale) await resource.poll()
    if (request.verb === 'list') {
      const items = request.name === undefined ? journal.objects : [journal.get(request.name) ?? []].flat()
      const { revision } = journal
      const address = request.inspects === true ? items[0]?.status?.address : undefined
      return {
        revision,
        items,
        inspection: address === undefined ? undefined : await this.#runtime.inspect(String(address))
      }
    }
    if (request.verb === 'watch') {
      const changes = journal.changesSince(request.since)
      return {
        revision: journal.revision,
        ...(changes === undefined ? { refusal: { reason: 'Expired' } } : { changes })
      }
    }
    const written = await this.#write(request, resource).catch(error => toRejection(request, error))
    return { revision: journal.revision, ...('reason' in written ? { refusal: written } : { items: [written] }) }
  }

  async #write(
    { verb, plural, object, isDryRun, through }: WriteRequest,
    resource: PolledResource
  ): Promise<KabukiObject | KabukiApiRejection> {
    const { name = '', uid, resourceVersion } = object.metadata
    const readBack = async (fallback: KabukiObject): Promise<KabukiObject> => {
      if (isDryRun) return fallback
      await resource.poll()
      return resource.journal.get(name) ?? fallback
    }
    if (verb === 'create')
      return this.#faults.has(name)
        ? { reason: 'AlreadyExists' }
        : readBack(await this.#faults.create(object, isDryRun, through))
    const found = resource.journal.get(name)
    if (found === undefined || (plural === 'faults' && !this.#faults.has(name))) return { reason: 'NotFound' }
    if ((uid && uid !== found.metadata.uid) || (resourceVersion && resourceVersion !== found.metadata.resourceVersion))
      return { reason: 'Conflict' }
    if (verb === 'update') return readBack({ ...found, metadata: this.#faults.update(object, isDryRun) })
    if (plural === 'actors')
      await this.#faults.inject({ action: 'kill', targets: [String(found.status?.address)] }, isDryRun, through)
    else if (!isDryRun) await this.#faults.delete(name)
    if (plural === 'actors' && !isDryRun) this.#hiddenUntilMs.set(found.metadata.uid, performance.now() + hiddenMs)
    return found
  }

  #withoutHidden(actors: readonly KabukiObject[]): KabukiObject[] {
    for (const [uid, untilMs] of this.#hiddenUntilMs) if (untilMs < performance.now()) this.#hiddenUntilMs.delete(uid)
    return actors.filter(({ metadata }) => !this.#hiddenUntilMs.has(metadata.uid))
  }
}

function toRejection({ verb }: WriteRequest, error: unknown): KabukiApiRejection {
  if (!(error instanceof FaultError)) throw error
  const { message, path } = error
  return verb === 'delete' ? { reason: 'Conflict', message } : { reason: 'Invalid', message, path: ['spec', ...path] }
}

/** The objects of one kind. Polls run one at a time, so that an older result never overwrites a newer one. */
class PolledResource {
  readonly journal = new ObjectJournal(Date.now() * 100) // A resource version has at most 15 digits.
  readonly #read: () => Promise<readonly KabukiObject[]>
  #lastPoll: Promise<void> = Promise.resolve()
  #freshUntilMs = 0

  constructor(read: () => Promise<readonly KabukiObject[]>) {
    this.#read = read
  }

  get isStale(): boolean {
    return performance.now() > this.#freshUntilMs
  }

  poll(): Promise<void> {
    const poll = async (): Promise<void> => {
      const startedMs = performance.now()
      this.journal.sync(await this.#read())
      this.#freshUntilMs = startedMs + Math.max(cacheMsMin, 5 * (performance.now() - startedMs))
    }
    this.#lastPoll = this.#lastPoll.then(poll, poll)
    return this.#lastPoll
  }
}
