// The controller actor runs one built-in controller, which its arguments name. The controller manager spawns one such
// actor per controller. It writes objects through the API servers, and learns of them from the manager's informers.
//
// The controllers are in lib/kubernetes/controllers, and their shared handlers are in wake-controller-on-messages.ts
// there.

import { cryptoPort } from '../lib/io/crypto/index.js'
import type { ApiRef, ConnectionStatus } from '../lib/kubernetes/client/index.js'
import {
  type ConnectionFollowerProtocol,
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

export type ControllerProtocol = JoinProtocol & ConnectionFollowerProtocol

export interface ControllerArgs {
  readonly name: string
  readonly apiservers: readonly ApiRef[]
  readonly options?: Partial<ControllerOptions>
  /** The status of the manager's connection. */
  readonly connection?: ConnectionStatus
}

export const controller: Actor<ControllerProtocol, ControllerArgs, ScopeState, Clock> = {
  name: 'controller',
  ports: [cryptoPort],
  init(ctx, { name, apiservers, options, connection }) {
    const definition = findController(name)
    assert(definition !== undefined, 'no such controller', { name })
    const scope = new ControllerScope(ctx, apiservers, optionsFor(definition, options), reply =>
      ctx.reply(reply, undefined)
    )
    if (connection !== undefined) scope.client.connection.follow(connection)
    definition.start(scope)
    // A manager whose thread is killed cannot stop its controllers.
    if (options?.manager !== undefined) ctx.monitor(options.manager)
    return createScopeState(scope)
  },
  ...scopeHandlers,
  on: { ...scopeHandlers.on, connectionChanged: (_ctx, { scope }, status) => scope.client.connection.follow(status) },
  down: (ctx, _, actor, reason) => ctx.stop(`${actor}: ${reason}`)
}
