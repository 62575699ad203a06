// runc-container: one run of one real container (`RuncContainer`). It takes the messages of its kubelet.

import { RuncContainer, type RuncContainerArgs } from '../lib/containers/runc/index.js'
import type { LimitedContainer } from '../lib/containers/runtime/index.js'
import type { Actor, Sink } from '../lib/runtime/actor/index.js'

export const runcContainer: Actor<LimitedContainer, RuncContainerArgs, RuncContainer> = {
  name: 'container', // What `status` and faults call any container.
  init: (ctx, args) => new RuncContainer(ctx, args),
  on: {
    stop: (_ctx, state, { signal }) => state.stop(signal),
    crash: (_ctx, state, { exitCode }) => state.crash(exitCode),
    exec: (_ctx, state, command) => state.exec(command),
    converse: (ctx, state, talk) => state.converse(talk, () => ctx.stream()),
    logs: (ctx, state, options) => state.addReader(ctx.stream(), options),
    work: (_ctx, state) => state.work(),
    resize: (_ctx, state, resources) => state.resize(resources)
  },
  settled: (_ctx, { logWriter }) => logWriter.flush(),
  sink: (_ctx, state, sink) => state.heardOf(sink as Sink<never>)
}
