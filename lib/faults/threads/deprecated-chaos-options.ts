// The deprecated form of the options for `new Chaos`, which is still supported.

import type { ThreadsHostOptions } from './targets.js'

export interface ChaosOptions extends Pick<ThreadsHostOptions, 'runtime' | 'machines' | 'supervisorOf'> {
  /** The thread of each supervised component, keyed by address. */
  readonly components: ReadonlyMap<string, string>
}

export function toHostOptions(options: ThreadsHostOptions | ChaosOptions): ThreadsHostOptions {
  if (isHostOptions(options)) return options
  const components = [...options.components].map(([address, thread]) => ({
    address,
    actor: address.split('/').at(-1) as string,
    thread
  }))
  return { ...options, components }
}

const isHostOptions = (options: ThreadsHostOptions | ChaosOptions): options is ThreadsHostOptions =>
  Array.isArray(options.components)
