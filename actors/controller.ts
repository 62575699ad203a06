// controller: runs one controller of lib/kubernetes/controllers. All of them are this actor; its arguments say which.

import { cryptoPort } from '../lib/io/crypto/index.js'
import type { ApiRef } from '../lib/kubernetes/client/index.js'
import {
  type ControllerOptions,
  ControllerScope,
  controllerDefaults,
  controllerNamed,
  type ScopeState,
  scopeHandlers,
  scopeStateOf
} from '../lib/kubernetes/controllers/index.js'
import type { Actor, Clock, JoinProtocol } from '../lib/runtime/actor/index.js'
import { assert } from '../lib/runtime/std/index.js'

export type ControllerProtocol = JoinProtocol

export interface ControllerArgs {
  readonly name: string
  readonly apiservers: readonly ApiRef[]
  readonly options?: Partial<ControllerOptions>
  /** It does not outlive its manager, not even one whose thread was killed and could not stop it. */
  readonly manager?: string
}

export const controller: Actor<ControllerProtocol, ControllerArgs, ScopeState, Clock> = {
  name: 'controller',
  ports: [cryptoPort],
  init(ctx, { name, apiservers, options, manager }) {
    const definition = controllerNamed(name)
    assert(definition !== undefined, 'no such controller', { name })
    const scope = new ControllerScope(ctx, apiservers, { ...controllerDefaults, ...options }, later => ctx.answer(later, undefined))
    definition.start(scope)
    if (manager !== undefined) ctx.monitor(manager)
    return scopeStateOf(scope)
  },
  ...scopeHandlers,
  down: (ctx, _, actor, reason) => ctx.stop(`${actor}: ${reason}`)
}
