// SimulatedProbe: how a container answers its probes of which there is nothing but a name: an unknown image that is simulated, and
// every container of a simulated node. All succeed, on whatever port, but for those that an annotation of the pod names.

import type { Pod } from '../../kinds/index.js'
import type { HandlerOutcome } from './handler-outcome.js'
import type { ProbeKind } from './probe.js'

/** `readiness`, or `startup,app/liveness`: kinds of probes that fail, of all containers or of one. It counts from the next probe on. */
export const failingProbesAnnotation = 'kabuki.dev/failing-probes'

const success: HandlerOutcome = { result: 'success', output: '' }
const kinds: readonly string[] = ['startup', 'readiness', 'liveness'] satisfies ProbeKind[]

export function simulatedOutcome({ metadata }: Pod, container: string, kind: ProbeKind): HandlerOutcome {
  const text = metadata.annotations?.[failingProbesAnnotation]
  if (text === undefined) return success
  for (const item of text.split(',')) {
    const name = item.trim()
    const own = name.slice(name.lastIndexOf('/') + 1)
    if (name !== '' && !kinds.includes(own)) {
      const known = `${kinds.join(', ')} or CONTAINER/${kinds[0]}`
      return { result: 'failure', output: `annotation ${failingProbesAnnotation} names ${JSON.stringify(name)}: write ${known}` }
    }
    if (own === kind && (name === own || name === `${container}/${own}`)) {
      return { result: 'failure', output: `annotation ${failingProbesAnnotation} has it fail` }
    }
  }
  return success
}
