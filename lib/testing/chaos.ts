// Builds `cluster.chaos`, which has one method for each fault that `kabuki chaos` has a command for.

import {
  camelCase,
  catalogue,
  type Fault,
  type FaultBase,
  type FaultList,
  type FaultName,
  type Injected,
  type OptionsOf
} from '../faults/index.js'
import { RuleHandle } from './api-fault-handle.js'

type CamelCase<Name extends string> = Name extends `${infer Head}-${infer Rest}`
  ? `${Head}${Capitalize<CamelCase<Rest>>}`
  : Name
type Options<Name extends FaultName> = OptionsOf<Name> & Omit<FaultBase, 'action' | 'targets'>
type Targets = readonly (string | undefined)[]

/** Each method takes targets, optionally followed by options, and resolves to a description of what it did. */
type FaultMethods = {
  readonly [Name in Exclude<FaultName, 'api'> as CamelCase<Name>]: (
    ...args: Targets | readonly [...Targets, Options<Name>]
  ) => Promise<string>
}

export type ChaosMethods = FaultMethods & {
  slow(delayMs: number, ...targets: Targets): Promise<string>
  /** Adds a rule that fails, delays or holds a client's requests or watches. `targets` may name a component. */
  api(rule: Options<'api'> & { readonly targets?: readonly string[] }): Promise<RuleHandle>
  /** Injects a fault given as an object. The result includes the fault's id and the affected targets. */
  inject(fault: Fault): Promise<Injected>
  /** Lists the active faults and the ones that ended most recently. */
  list(): Promise<FaultList>
}

export function createChaosMethods(callCluster: (method: string, params: unknown) => Promise<unknown>): ChaosMethods {
  const inject = (fault: object) => callCluster('chaos', fault) as Promise<Injected>
  const methodOf =
    (action: FaultName) =>
    async (...args: readonly unknown[]): Promise<string> => {
      const targets = args.slice(0, args.findLastIndex(arg => arg !== undefined) + 1)
      const options = typeof targets.at(-1) === 'object' ? (targets.pop() as object) : {}
      // `slow` also accepts the delay as its first argument.
      const delay = action === 'slow' && typeof targets[0] === 'number' ? { delayMs: targets.shift() } : {}
      while (targets.length > 0 && targets.at(-1) === undefined) targets.pop()
      return (await inject({ ...delay, ...options, action, targets: targets })).done
    }
  const methods = Object.fromEntries(catalogue.map(({ name }) => [camelCase(name), methodOf(name)]))
  const list = () => callCluster('faults', {}) as Promise<FaultList>
  const api = async (rule: object) => new RuleHandle((await inject({ ...rule, action: 'api' })).id, { inject, list })
  return { ...methods, api, inject, list } as unknown as ChaosMethods
}
