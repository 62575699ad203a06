// Targets: what a name stands for that chaos is given: a machine, a thread or an actor, with all that belongs to it now.

import { machineOf } from '../../runtime/actor/index.js'
import type { Part, Runtime } from '../../runtime/threads/index.js'

export interface Cast {
  readonly runtime: Runtime
  /** Those that are planned now: the store adds others. */
  readonly machines: readonly string[]
  /** The supervisor of a machine. */
  readonly supervisorOf: (machine: string) => string
  /** What is planned for supervisors to keep alive. */
  readonly components: readonly Omit<Part, 'parent'>[]
  /** Is called when a fault has ended by its time. */
  readonly released?: () => void
}

export interface Target {
  readonly kind: 'machine' | 'thread' | 'actor'
  readonly name: string
  /** All its actors, also those that are down. */
  readonly parts: readonly Part[]
  /** Those of them that can be kept from starting again: components, or a controller that is named itself. */
  readonly kept: readonly Part[]
  /** Of what runs, the threads that are hit whole. */
  readonly threads: readonly string[]
  /** Of what runs, the actors that are hit one by one: they share their thread with others, which notice nothing. */
  readonly actors: readonly string[]
}

const someMax = 12

export class Targets {
  readonly #cast: Cast
  readonly #lasting = new Map<string, Part>() // They have the same address in each life, as containers have not.
  readonly #everPlanned = new Set<string>()

  constructor(cast: Cast) {
    this.#cast = cast
  }

  /** Throws if there is none. */
  named(name: string): Target {
    const { runtime } = this.#cast
    const all = this.parts()
    const running = (parts: readonly Part[]): Part[] => parts.filter(({ address }) => runtime.where.of(address) !== undefined)
    const target = (kind: Target['kind'], parts: readonly Part[], isWhole: (thread: string) => boolean): Target => ({
      kind,
      name,
      parts,
      kept: parts.filter(part => this.isComponent(part) || (part.address === name && this.#lasting.has(name))),
      threads: [...new Set(running(parts).map(({ thread }) => thread))].filter(isWhole),
      actors: running(parts).flatMap(({ address, thread }) => (isWhole(thread) ? [] : [address]))
    })
    const on = (matches: (part: Part) => boolean): Part[] => all.filter(matches)
    const own = on(({ address }) => machineOf(address) === name)
    if (this.machines().includes(name)) return target('machine', own, thread => machineOf(thread) === name)
    const within = on(({ thread }) => thread === name)
    if (within.length > 0) return target('thread', within, () => true)
    // A manager that hangs has no controllers that go on.
    const family = on(({ address, actor, parent }) => address === name || (parent === name && actor === 'controller'))
    if (family.some(({ address }) => address === name)) return target('actor', family, () => false)
    throw new Error(`there is no actor, thread or machine ${JSON.stringify(name)}: \`kabuki status\` lists them`)
  }

  isComponent({ address, parent }: Part): boolean {
    return parent === this.#cast.supervisorOf(machineOf(address))
  }

  /** `from>to`, both ways, between two machines or between one and all others. Throws if one of them is none. */
  ways(a: string, b: string | undefined): string[] {
    this.parts()
    const machines = this.machines()
    for (const name of [a, b]) {
      if (name !== undefined && !machines.includes(name))
        throw new Error(`there is no machine ${JSON.stringify(name)}: ${someOf(machines)}`)
    }
    const others = (b === undefined ? machines : [b]).filter(machine => machine !== a)
    return others.flatMap(other => [`${a}>${other}`, `${other}>${a}`])
  }

  /** Controllers, which can be named before they have started. */
  expect(parts: readonly Part[]): void {
    for (const part of parts) this.#lasting.set(part.address, part)
  }

  /** All that runs, and all that is meant to. */
  parts(): Part[] {
    const { runtime, components, supervisorOf } = this.#cast
    const planned = new Set(components.map(({ address }) => address))
    for (const address of planned) this.#everPlanned.add(address)
    for (const { address, actor, thread } of components)
      if (!this.#lasting.has(address)) this.#lasting.set(address, { address, actor, thread, parent: supervisorOf(machineOf(address)) })
    const running = runtime.where.parts
    for (const part of running) if (this.isComponent(part) || part.actor === 'controller') this.#lasting.set(part.address, part)
    for (const address of this.#everPlanned) if (!planned.has(address)) this.#lasting.delete(address) // Its node was removed.
    return [...this.#lasting.values(), ...running.filter(({ address }) => !this.#lasting.has(address))]
  }

  machines(): string[] {
    return [...new Set([...this.#cast.machines, ...[...this.#lasting.keys()].map(machineOf)])].filter(name => name !== 'root')
  }
}

/** Of a thousand names the first few tell how they are called. */
const someOf = (names: readonly string[]): string =>
  names.length <= someMax ? names.join(', ') : `${names.slice(0, someMax).join(', ')} and ${names.length - someMax} more`
