// The Node.js implementation of the control port. It uses the control socket as CLI commands do, so the cluster treats
// both alike.

import { type DeferredReply, definePort, type PortFactory, reject } from '../../../runtime/actor/index.js'
import type { ControlProtocol } from '../index.js'
import { callControl } from './control-client.js'

interface ControlEvents {
  answered(event: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
}

export const control = (): PortFactory => (_owner, post) =>
  definePort<ControlProtocol & ControlEvents>({
    name: 'control',
    on: {
      request(ctx, _state, { socket, method, params, timeoutMs }) {
        const deferredReply = ctx.defer()
        const done = (outcome: unknown): void => post('answered', { deferredReply, outcome })
        callControl(socket, { method, params }, timeoutMs).then(done, (error: Error) =>
          done(reject('refused', error.message))
        )
        return deferredReply
      },
      answered: (ctx, _state, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome)
    }
  })
