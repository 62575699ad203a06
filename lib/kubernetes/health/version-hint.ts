// Version hint: the flag that would enable what clients have tried to use. API servers show this among their facts.

import type { Facts } from '../../runtime/actor/index.js'

export function versionHint(servers: readonly Partial<Facts>[]): string | undefined {
  const names = new Set(servers.flatMap(({ laterFeatures }) => (typeof laterFeatures === 'string' ? laterFeatures.split(' ') : [])))
  const version = servers
    .flatMap(({ laterVersion }) => laterVersion ?? [])
    .sort()
    .at(-1)
  if (version === undefined) return undefined
  return `a client used ${[...names].join(', ')}, which this version of Kubernetes drops or refuses: start with --kubernetes-version ${version}`
}
