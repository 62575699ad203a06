// Says what keeps a terminating namespace from being removed.

import { firstNames } from '../../../runtime/std/index.js'
import type { Hold } from '../../client/index.js'
import { objectOf } from '../reasons.js'
import type { NamespaceContentReport } from './termination-conditions.js'

const kindsMax = 3

/** The text has no counts, so that it does not change with every object that goes. */
export function holdOfNamespace({
  discoveryFailures,
  deletionFailures,
  causes,
  remaining
}: NamespaceContentReport): Hold | undefined {
  const clauses: string[] = []
  const kinds = remaining.map(({ resource }) => resource.plural)
  if (kinds.length > 0) clauses.push(`waits for the remaining ${firstNames(kinds, kindsMax)} in {} to go`)
  const place = clauses.length === 0 ? '{}' : 'it'
  if (deletionFailures.length > 0) clauses.push(`cannot empty ${place}: ${deletionFailures[0]}`)
  else if (discoveryFailures.length > 0)
    clauses.push(`cannot tell what ${place} holds, because it cannot discover ${discoveryFailures[0]}`)
  if (clauses.length === 0) return undefined
  const waitsFor = remaining.flatMap(({ resource, objects }) =>
    objects.slice(-1).map(({ metadata }) => objectOf(resource, metadata))
  )
  return { text: clauses.join(', and '), waitsFor, ...(causes && { causes }) }
}
