// Runs the admission plugins that handle a request, in order. The list is computed once per resource and operation, so
// a request without plugins has no overhead.

import type { Flow } from '../../../runtime/actor/index.js'
import { defaultGates, type Gates } from '../../gates/index.js'
import type { ApiObject } from '../../object/index.js'
import type { Resource } from '../resources/catalogue.js'
import { tidyMetadata } from './metadata.js'
import type { Admission, Handled, Operation, Plugin, PluginContext, TxnPart } from './plugin.js'

interface Handlers {
  readonly admit: readonly Plugin[]
  readonly allocate: readonly Plugin[]
  readonly validate: readonly Plugin[]
  readonly txnPart: readonly Plugin[]
}

export interface PluginChoice {
  /** The optional plugins to enable. */
  readonly wanted: readonly string[]
  /** The plugins to disable. */
  readonly unwanted: readonly string[]
  readonly gates: Gates
}

/** The final object, and the additions that plugins make to the transaction that writes it. */
export interface TxnParts {
  readonly object: ApiObject | undefined
  readonly txnParts: readonly TxnPart[]
}

const nobody: readonly TxnPart[] = []

export class AdmissionChain {
  readonly #context: PluginContext
  readonly #plugins: readonly Plugin[]
  readonly #known = new WeakMap<Resource, Map<string, Handlers>>() // The inner map is keyed by operation and subresource.

  constructor(
    plugins: readonly Plugin[],
    context: PluginContext,
    { wanted = [], unwanted = [], gates = defaultGates }: Partial<PluginChoice> = {}
  ) {
    this.#context = context
    const open = plugins.filter(({ gate }) => gate === undefined || gates.has(gate))
    this.#plugins = open.filter(({ name, isOptional }) => (isOptional !== true || wanted.includes(name)) && !unwanted.includes(name))
  }

  /** Runs mutating admission, which precedes validation. Plugins may fill in defaults or reject the request. */
  *admit(admission: Admission): Flow<void> {
    const entries = admission.object?.metadata?.managedFields
    if (yield* this.#admitOnce(admission)) yield* this.#admitOnce(admission)
    if (admission.object?.metadata !== undefined) tidyMetadata(admission.call, admission.object, entries)
  }

  /** Returns true if all plugins must be invoked again. */
  *#admitOnce(admission: Admission): Flow<boolean> {
    let isAgain = false
    for (const plugin of this.#handlersOf(admission).admit) {
      const admitted = plugin.admit?.(this.#context, admission)
      const said = typeof admitted === 'object' ? yield* admitted : admitted
      if (said === 'again') isAgain = true
    }
    return isAgain
  }

  /** Returns the request with allocated values set in its object, or the same request if nothing was allocated. */
  *allocate(admission: Admission): Flow<Admission> {
    let allocated = admission
    for (const plugin of this.#handlersOf(admission).allocate) {
      const object = plugin.allocate && (yield* plugin.allocate(this.#context, allocated))
      if (object !== undefined) allocated = { ...allocated, object }
    }
    return allocated
  }

  /** Runs validating admission, after the object has passed validation. */
  *validate(admission: Admission): Flow<void> {
    for (const plugin of this.#handlersOf(admission).validate) {
      const waiting = plugin.validate?.(this.#context, admission)
      if (waiting !== undefined) yield* waiting
    }
  }

  /** Runs both phases for operations without object validation in between, which are delete and connect. */
  *admitWhole(admission: Admission): Flow<void> {
    yield* this.admit(admission)
    yield* this.validate(admission)
  }

  *collectTxnParts(admission: Admission): Flow<TxnParts> {
    const plugins = this.#handlersOf(admission).txnPart
    if (plugins.length === 0) return { object: admission.object, txnParts: nobody }
    const txnParts: TxnPart[] = []
    let { object } = admission
    let isWhole = false
    try {
      for (const plugin of plugins) {
        const asked = plugin.txnPart?.(this.#context, object === admission.object ? admission : { ...admission, object })
        const part = asked !== undefined && 'next' in asked ? yield* asked : asked
        if (part === undefined) continue
        txnParts.push(part)
        object = part.object ?? object
      }
      isWhole = true
    } finally {
      // Release the parts, because other requests may be queued behind them.
      if (!isWhole) for (const part of txnParts) part.settled?.(undefined)
    }
    return { object, txnParts }
  }

  #handlersOf({ call, operation }: Admission): Handlers {
    const { subresource } = call.target
    const name = subresource === '' ? operation : `${operation} ${subresource}`
    return this.#known.get(call.resource)?.get(name) ?? this.#learn(call.resource, subresource, operation, name)
  }

  #learn(resource: Resource, subresource: string, operation: Operation, name: string): Handlers {
    const found = this.#find(resource, subresource, operation)
    const known = this.#known.get(resource) ?? new Map<string, Handlers>()
    this.#known.set(resource, known.set(name, found))
    return found
  }

  #find(resource: Resource, subresource: string, operation: Operation): Handlers {
    const found = this.#plugins.filter(({ handles }) => handles.some(one => covers(one, resource, subresource, operation)))
    return {
      admit: found.filter(({ admit }) => admit !== undefined),
      allocate: found.filter(({ allocate }) => allocate !== undefined),
      validate: found.filter(({ validate }) => validate !== undefined),
      txnPart: found.filter(({ txnPart }) => txnPart !== undefined)
    }
  }
}

function covers(
  { operations, group, resources, namespaced, custom }: Handled,
  { kind }: Resource,
  subresource: string,
  operation: Operation
): boolean {
  if (!operations.includes(operation) || (group !== undefined && group !== kind.group) || (namespaced === true && !kind.namespaced))
    return false
  if (custom === true && kind.schema === undefined) return false
  return (
    resources.includes('**') ||
    resources.includes(subresource === '' ? kind.plural : `${kind.plural}/${subresource}`) ||
    (subresource === '' && resources.includes('*'))
  )
}
