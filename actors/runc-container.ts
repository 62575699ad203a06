// This actor is one run of one real container. The `runc` actor spawns it. It handles the kubelet's requests, and
// controls the container's process through the runc port.
//
// The logic is in lib/containers/runc/container.ts.

import { RuncContainer, type RuncContainerArgs } from '../lib/containers/runc/index.js'
import type { LimitedContainer } from '../lib/containers/runtime/index.js'
import type { Actor, Sink } from '../lib/runtime/actor/index.js'

export const runcContainer: Actor<LimitedContainer, RuncContainerArgs, RuncContainer> = {
  name: 'container', // `kabuki status` and faults use the same name for real and stand-in containers.
  init: (ctx, args) => new RuncContainer(ctx, args),
  on: {
    stop: (_ctx, state, { signal }) => state.stop(signal),
    crash: (_ctx, state, { exitCode }) => state.crash(exitCode),
    exec: (_ctx, state, command) => state.exec(command),
    converse: (ctx, state, session) => state.converse(session, () => ctx.stream()),
    logs: (ctx, state, options) => state.addReader(ctx.stream(), options),
    work: (_ctx, state) => state.work(),
    resize: (_ctx, state, resources) => state.resize(resources)
  },
  settled: (_ctx, { logWriter }) => logWriter.flush(),
  sink: (_ctx, state, sink) => state.handleSinkEvent(sink as Sink<never>)
}
