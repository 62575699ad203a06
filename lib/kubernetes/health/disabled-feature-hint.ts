// Suggests the flag that enables features which clients have tried to use. API servers list those features among their facts.

import type { ActorFacts } from '../../runtime/actor/index.js'

export function versionHint(servers: readonly Partial<ActorFacts>[]): string | undefined {
  const names = new Set(servers.flatMap(({ laterFeatures }) => (typeof laterFeatures === 'string' ? laterFeatures.split(' ') : [])))
  const version = servers
    .flatMap(({ laterVersion }) => laterVersion ?? [])
    .sort()
    .at(-1)
  if (version === undefined) return undefined
  return `a client used ${[...names].join(', ')}, which this version of Kubernetes drops or rejects: start with --kubernetes-version ${version}`
}
