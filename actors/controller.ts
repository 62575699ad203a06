// The controller actor runs one built-in controller, which its arguments name. The controller manager spawns one such
// actor per controller. It watches and writes objects through the API servers.
//
// The controllers are in lib/kubernetes/controllers, and their shared handlers are in wake-controller-on-messages.ts
// there.

import { cryptoPort } from '../lib/io/crypto/index.js'
import type { ApiRef } from '../lib/kubernetes/client/index.js'
import {
  type ControllerOptions,
  ControllerScope,
  createScopeState,
  findController,
  optionsFor,
  type ScopeState,
  scopeHandlers
} from '../lib/kubernetes/controllers/index.js'
import type { Actor, Clock, JoinProtocol } from '../lib/runtime/actor/index.js'
import { assert } from '../lib/runtime/std/index.js'

export type ControllerProtocol = JoinProtocol

export interface ControllerArgs {
  readonly name: string
  readonly apiservers: readonly ApiRef[]
  readonly options?: Partial<ControllerOptions>
  /**
   * The address of the controller manager. The controller monitors the manager and stops when it dies, because a
   * manager whose thread is killed cannot stop its controllers.
   */
  readonly manager?: string
}

export const controller: Actor<ControllerProtocol, ControllerArgs, ScopeState, Clock> = {
  name: 'controller',
  ports: [cryptoPort],
  init(ctx, { name, apiservers, options, manager }) {
    const definition = findController(name)
    assert(definition !== undefined, 'no such controller', { name })
    const scope = new ControllerScope(ctx, apiservers, optionsFor(definition, options), reply =>
      ctx.reply(reply, undefined)
    )
    definition.start(scope)
    if (manager !== undefined) ctx.monitor(manager)
    return createScopeState(scope)
  },
  ...scopeHandlers,
  down: (ctx, _, actor, reason) => ctx.stop(`${actor}: ${reason}`)
}
