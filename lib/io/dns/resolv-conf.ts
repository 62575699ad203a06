// ResolvConf: how a short name is looked up, as resolv.conf(5) has it. Pure.

export interface Resolving {
  readonly servers: readonly string[]
  readonly search: readonly string[]
  readonly ndots: number
}

export function readResolvConf(text: string): Resolving {
  return {
    servers: [...text.matchAll(/^\s*nameserver\s+(\S+)/gm)].map(([, server = '']) => server),
    search: /^\s*search\s+(.*)$/m.exec(text)?.[1]?.trim().split(/\s+/) ?? [],
    ndots: Number(/^\s*options\s.*\bndots:(\d+)/m.exec(text)?.[1] ?? 1)
  }
}

/** Fully qualified names in the order in which to try them: a short one with each suffix first (ndots), others as they are first. */
export function namesToTry(name: string, { search, ndots }: Resolving): readonly string[] {
  const bare = name.replace(/\.$/, '')
  if (name.endsWith('.')) return [bare]
  const suffixed = search.map(suffix => `${bare}.${suffix}`)
  return bare.split('.').length - 1 >= ndots ? [bare, ...suffixed] : [...suffixed, bare]
}
