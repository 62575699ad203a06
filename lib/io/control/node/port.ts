// The Node.js implementation of the control port. It uses the control socket as CLI commands do, so the cluster treats both alike.

import { type Later, type PortFactory, portOf, refuse } from '../../../runtime/actor/index.js'
import type { ControlProtocol } from '../index.js'
import { callControl } from './control-socket.js'

interface ControlEvents {
  answered(event: { readonly later: Later<unknown>; readonly outcome: unknown }): void
}

export const control = (): PortFactory => (_owner, post) =>
  portOf<ControlProtocol & ControlEvents>({
    name: 'control',
    on: {
      request(ctx, _state, { socket, method, params, timeoutMs }) {
        const later = ctx.defer()
        const done = (outcome: unknown): void => post('answered', { later, outcome })
        callControl(socket, { method, params }, timeoutMs).then(done, (error: Error) => done(refuse('refused', error.message)))
        return later
      },
      answered: (ctx, _state, { later, outcome }) => ctx.answer(later, outcome)
    }
  })
