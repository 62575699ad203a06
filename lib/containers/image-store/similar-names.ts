// Finds the loaded images that a pod probably meant. For example, podman saves `app:1` as `localhost/app:1`.

import { parseImage } from '../registry/index.js'

const namesMax = 3

/**
 * Returns the names that differ only in registry, namespace or tag. Those with the same tag come first. All names are
 * normalized.
 */
export function similarNames(requested: string, names: readonly string[]): readonly string[] {
  const baseOf = (name: string) => parseImage(name)?.repository.split('/').at(-1)
  const rankOf = (name: string): number => (parseImage(name)?.tag === parseImage(requested)?.tag ? 0 : 1)
  const similar = names.includes(requested) ? [] : names.filter(name => baseOf(name) === baseOf(requested))
  return similar.sort((a, b) => rankOf(a) - rankOf(b) || (a < b ? -1 : 1)).slice(0, namesMax)
}
