// Loads the rows of the probes only for a trace that has their calls.

import { signal } from '@preact/signals'
import type { ProbeCalls, ProbeCallsProps } from './probe-calls.js'

const loaded = signal<typeof ProbeCalls | 'failed' | undefined>(undefined)

async function load(): Promise<void> {
  loaded.value = await import('./probe-calls.js').then(
    module => module.ProbeCalls,
    () => 'failed' as const
  )
}

export function LazyProbeCalls(props: ProbeCallsProps) {
  const { value: Calls } = loaded
  if (Calls === 'failed')
    return <p class="failed-calls bad">The calls of the probes could not be loaded. Reload the page.</p>
  if (Calls === undefined) void load()
  return Calls === undefined ? null : <Calls {...props} />
}
