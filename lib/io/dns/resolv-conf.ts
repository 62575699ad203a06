// Parses resolv.conf(5) and expands short names with its search list. The functions are pure.

export interface ResolverConfig {
  readonly servers: readonly string[]
  readonly search: readonly string[]
  readonly ndots: number
}

export function readResolvConf(text: string): ResolverConfig {
  return {
    servers: [...text.matchAll(/^\s*nameserver\s+(\S+)/gm)].map(([, server = '']) => server),
    search: /^\s*search\s+(.*)$/m.exec(text)?.[1]?.trim().split(/\s+/) ?? [],
    ndots: Number(/^\s*options\s.*\bndots:(\d+)/m.exec(text)?.[1] ?? 1)
  }
}

/**
 * Returns the fully qualified names to try, in order. A name that ends in a dot gets no search suffix. Otherwise, a
 * name with fewer than `ndots` dots is tried with the suffixes first, and any other name is tried unchanged first.
 */
export function namesToTry(name: string, { search, ndots }: ResolverConfig): readonly string[] {
  const bare = name.replace(/\.$/, '')
  if (name.endsWith('.')) return [bare]
  const suffixed = search.map(suffix => `${bare}.${suffix}`)
  return bare.split('.').length - 1 >= ndots ? [bare, ...suffixed] : [...suffixed, bare]
}
