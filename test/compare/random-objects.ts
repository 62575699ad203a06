// Randomly mutates valid objects of every kind, and creates them with a dry run on both servers.
//
// No generated object is stored, so no server contacts a generated address. The real server must have no webhooks,
// because it would call them.

import { apiVersionOf, type Kind } from '../../lib/kubernetes/kinds/index.js'
import type { ApiObject } from '../../lib/kubernetes/object/index.js'
import { seededRandom } from '../../lib/runtime/std/index.js'
import { basesOf, Mutator, modelsOf } from '../unit/kubernetes/kinds/random-objects.js'
import { onBoth, type Pair, type Server } from './api-server-client.js'
import type { Report } from './report.js'
import { collectionOf, toComparable } from './scenario-context.js'
import { kinds, version } from './version.js'

const concurrency = 8
const namespace = 'compare'

const kindOf = (apiVersion: string, name: string) =>
  kinds.find(kind => kind.kind === name && apiVersionOf(kind) === apiVersion)

export interface RandomObjectOptions {
  readonly count: number
  readonly seed: number
  /** If undefined, all kinds are used. */
  readonly kind: string | undefined
}

export async function compareRandomObjects(
  servers: Pair<Server>,
  report: Report,
  { count, seed, kind: only }: RandomObjectOptions
): Promise<void> {
  const create = (path: string, body: object) => onBoth(servers, server => server.send({ method: 'POST', path, body }))
  await create('/api/v1/namespaces', { metadata: { name: namespace } })
  // Pods need the default service account, and a server without controllers does not create it.
  await create(`/api/v1/namespaces/${namespace}/serviceaccounts`, {
    metadata: { name: 'default' },
    automountServiceAccountToken: false
  })
  const bases = basesOf(version).filter(
    ({ apiVersion, kind }) => kindOf(apiVersion, kind) !== undefined && (only === undefined || kind === only)
  )
  if (bases.length === 0) throw new Error(`--kind: no kind is called ${only}`)
  const mutator = new Mutator(seededRandom(seed), modelsOf(version))
  const compare = async ({ apiVersion, kind, ...fields }: ApiObject): Promise<void> => {
    const served = kindOf(apiVersion, kind) as Kind
    const change = mutator.change({ ...fields, metadata: { name: 'x' } }, { ref: served.schemaName }) as object
    const object = { ...change, apiVersion, kind }
    const responses = await create(`${collectionOf(served, namespace)}?dryRun=All`, object)
    report.compare(`drawn: ${kind}`, toComparable(responses, normalizeError), `of ${JSON.stringify(object)}`)
  }
  for (let index = 0; index < count; index += concurrency) {
    await Promise.all(
      Array.from({ length: concurrency }, (_, at) => compare(bases[(index + at) % bases.length] as ApiObject))
    )
  }
}

/** Normalizes how an error message prints structs, control characters, empty keys and syntax errors. */
const normalizeError = (text: string): string =>
  text
    .replace(/ value: (null|[[{].*[\]}])(?=:|$)/, ' value')
    .replaceAll('\\x00', '\\u0000')
    .replace(/^(\S+)(\[\]|\.): /, '$1: ')
    .replace(/ERROR: <input>\S+ Syntax error.*/s, 'a syntax error')
