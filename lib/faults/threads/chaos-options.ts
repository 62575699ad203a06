// The deprecated form of the options for `new Chaos`, which is still supported.

import type { Cast } from './targets.js'

export interface ChaosOptions extends Pick<Cast, 'runtime' | 'machines' | 'supervisorOf'> {
  /** The thread of each supervised component, keyed by address. */
  readonly components: ReadonlyMap<string, string>
}

export function castOf(given: Cast | ChaosOptions): Cast {
  if (isCast(given)) return given
  const components = [...given.components].map(([address, thread]) => ({ address, actor: address.split('/').at(-1) as string, thread }))
  return { ...given, components }
}

const isCast = (given: Cast | ChaosOptions): given is Cast => Array.isArray(given.components)
