// Decides the probe results of simulated containers, which run no program. These are containers with an unknown image
// that is simulated, and all containers of a simulated node. Every probe succeeds on any port, unless a pod annotation
// lists it as failing.

import type { Pod } from '../../kinds/index.js'
import { failingProbesAnnotation } from '../../names/index.js'
import type { HandlerOutcome } from './handler-outcome.js'
import type { ProbeKind } from './probe-state.js'

const success: HandlerOutcome = { result: 'success', output: '' }
const kinds: readonly string[] = ['startup', 'readiness', 'liveness'] satisfies ProbeKind[]

export function simulatedOutcome({ metadata }: Pod, container: string, kind: ProbeKind): HandlerOutcome {
  const text = metadata.annotations?.[failingProbesAnnotation]
  if (text === undefined) return success
  for (const item of text.split(',')) {
    const name = item.trim()
    const listedKind = name.slice(name.lastIndexOf('/') + 1)
    if (name !== '' && !kinds.includes(listedKind)) {
      const allowed = `${kinds.join(', ')} or CONTAINER/${kinds[0]}`
      return {
        result: 'failure',
        output: `annotation ${failingProbesAnnotation} names ${JSON.stringify(name)}: write ${allowed}`
      }
    }
    if (listedKind === kind && (name === listedKind || name === `${container}/${listedKind}`)) {
      return { result: 'failure', output: `annotation ${failingProbesAnnotation} has it fail` }
    }
  }
  return success
}
