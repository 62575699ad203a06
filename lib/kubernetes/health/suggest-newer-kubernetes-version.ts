// Suggests a `--kubernetes-version` if clients have tried to use features of a later version. Each API server lists
// those features in its published status (`ActorFacts`).

import type { ActorFacts } from '../../runtime/actor/index.js'

export function versionHint(servers: readonly Partial<ActorFacts>[]): string | undefined {
  const names = new Set(
    servers.flatMap(({ laterFeatures }) => (typeof laterFeatures === 'string' ? laterFeatures.split(' ') : []))
  )
  const version = servers
    .flatMap(({ laterVersion }) => laterVersion ?? [])
    .sort()
    .at(-1)
  if (version === undefined) return undefined
  return `a client used ${[...names].join(', ')}, which this version of Kubernetes drops or rejects: start with --kubernetes-version ${version}`
}
