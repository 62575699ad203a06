// Actors that run the same code have the same role. The search treats them as interchangeable, so what it learns about
// one applies to all.

import { handlerKey, type LoadedSystem } from '../index.js'

/** Maps each address to its role, which is named after the first address that has it. */
export function rolesOf({ actors }: LoadedSystem): ReadonlyMap<string, string> {
  const roleByCode = new Map<string, string>()
  return new Map(
    [...actors].map(([address, { init, on = {}, timers = {} }]) => {
      const code = [init, ...Object.entries(on), ...Object.entries(timers)].join('\n')
      return [address, roleByCode.getOrInsert(code, address)]
    })
  )
}

export interface UnusedHandlers {
  /** The actors that share the handlers. */
  readonly actors: readonly string[]
  /** The names of the handlers, such as `on.vote` or `timers.election`. */
  readonly handlers: readonly string[]
}

/** A handler counts as used if it ran at any actor with its role. */
export function findUnusedHandlers(system: LoadedSystem, executedHandlers: ReadonlySet<string>): UnusedHandlers[] {
  const roles = rolesOf(system)
  return [...new Set(roles.values())].flatMap(role => {
    const actors = system.addresses.filter(address => roles.get(address) === role)
    const handlers = (['on', 'timers'] as const).flatMap(table =>
      Object.keys(system.actors.get(role)?.[table] ?? {})
        .filter(name => !actors.some(address => executedHandlers.has(handlerKey(address, table, name))))
        .map(name => `${table}.${name}`)
    )
    return handlers.length === 0 ? [] : [{ actors, handlers }]
  })
}
