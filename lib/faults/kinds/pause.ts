// The `pause` fault freezes a machine, thread, actor or pod like a hung process. It later continues where it stopped. A pod is frozen by
// its kubelet, which also freezes the containers that start while the fault is active.

import { formatDuration } from '../../runtime/std/index.js'
import type { Act } from '../host.js'
import type { FaultKind } from '../kind.js'
import { addEffect } from '../part-conditions.js'
import { linesOf } from '../words.js'
import {
  container,
  containerRefusal,
  containerWarnings,
  imposeOnPods,
  type OfContainer,
  podsRefusal,
  runningOf,
  runningRefusal,
  whomOf
} from './pod-options.js'
import { proxyWarnings } from './proxy-warnings.js'

export const pause: FaultKind<'pause', OfContainer> = {
  name: 'pause',
  summary: 'freeze the target, like a hung process',
  takes: 'part or pod',
  options: { container },
  refusal: (aimed, topology) =>
    aimed.hit.pods.length === 0 ? containerRefusal(aimed) : (podsRefusal(aimed) ?? runningRefusal(aimed, topology)),
  warnings: (aimed, topology) => [...containerWarnings(aimed), ...proxyWarnings(aimed, topology)],
  holds: ({ hit }) => hit.parts.map(({ name }) => name),
  impose(conditions, aimed) {
    addEffect(conditions.parts, aimed.hit.held, 'isPaused')
    imposeOnPods(conditions, aimed, { effect: 'pause' })
  },
  acts(aimed) {
    const { container } = aimed.fault
    return [
      ...aimed.hit.parts.map(({ name }): Act => ({ act: 'pause', target: name })),
      ...runningOf(aimed).map(
        ({ namespace, name, node }): Act => ({ act: 'pausePod', node, pod: { namespace, name, ...(container && { container }) } })
      )
    ]
  },
  done(aimed, said) {
    const { forMs } = aimed.fault
    if (aimed.hit.pods.length === 0) return linesOf(said)
    const until = forMs === undefined ? 'until `kabuki chaos resume`' : `for ${formatDuration(forMs)}`
    return `paused ${whomOf(aimed)} ${until}\ncontainers that restart meanwhile are paused too`
  },
  sentence: ({ targets: [target] }) => `You pause ${target}`
}
