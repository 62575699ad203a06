// The values of `--timing quick`. Each component keeps upstream's defaults beside the code that uses them, and this
// table replaces some of them. No component knows which timing it has.

import type { ClientTiming } from '../client/index.js'
import type { ControllerOptions } from '../controllers/index.js'

export const timingNames = ['kubernetes', 'quick'] as const
export type TimingName = (typeof timingNames)[number]

interface Timing {
  readonly client?: Partial<ClientTiming>

  readonly controllers?: Partial<ControllerOptions>
}

const timings: Readonly<Record<TimingName, Timing>> = {
  kubernetes: {},
  quick: {
    // An informer needs two waits to recover, and both fit into the 30 s for which a test waits by default.
    client: { qps: -1, informerBackOffMsMax: 5_000 },

    controllers: {}
  }
}

export const timingOf = ({ timing }: { readonly timing: TimingName }): Timing => timings[timing]
