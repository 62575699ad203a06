// The containers actor is the runtime of one machine's stand-ins or simulated containers. It serves the kubelet as
// containerd does. The containers belong to the machine's shim, so they keep running while this actor is dead or hung.

import { type ContainerEvents, type RuntimeService, shimAddress } from '../lib/containers/runtime/index.js'
import {
  type Actor,
  ask,
  type Flow,
  machineOf,
  type Outcome,
  propagateFailure,
  type Ref,
  type Rejection
} from '../lib/runtime/actor/index.js'

type Protocol = RuntimeService & Pick<ContainerEvents, 'containerExited'>

interface Peers {
  readonly shim: Ref<RuntimeService>
  readonly kubelet: Ref<ContainerEvents>
}

function* relay<V>(request: Flow<Outcome<V>>): Flow<V | Rejection> {
  const outcome = yield* request
  return outcome.ok ? outcome.value : propagateFailure(outcome.error)
}

export const containers: Actor<Protocol, Record<never, never>, Peers> = {
  name: 'containers',
  init: ({ self }) => ({
    shim: shimAddress(machineOf(self)),
    kubelet: `${machineOf(self)}/kubelet` as Ref<ContainerEvents>
  }),
  on: {
    start: (ctx, { shim }, config) => relay(ask(shim, ctx.leftMs, 'start', config)),
    list: (ctx, { shim }) => relay(ask(shim, ctx.leftMs, 'list')),
    remove: (ctx, { shim }, container) => ctx.tell(shim, 'remove', container),
    ping: () => undefined,
    containerExited: (ctx, { kubelet }, report) => ctx.tell(kubelet, 'containerExited', report)
  },
  pausing: (ctx, { kubelet }) => ctx.tell(kubelet, 'checkRuntime')
}
