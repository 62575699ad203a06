// Runs the admission plugins that handle a request, in order. The list is computed once per resource and operation, so
// a request without plugins has no overhead.

import type { Flow } from '../../../runtime/actor/index.js'
import { defaultGates, type Gates } from '../../feature-gates/index.js'
import type { ApiObject } from '../../object/index.js'
import type { Resource } from '../resources/catalogue.js'
import { repairMetadata } from './fix-owners-and-managed-fields.js'
import type { Admission, AdmissionPlugin, Operation, PluginContext, PluginMatchRule, TxnPart } from './plugin.js'

interface PluginsByPhase {
  readonly admit: readonly AdmissionPlugin[]
  readonly allocate: readonly AdmissionPlugin[]
  readonly validate: readonly AdmissionPlugin[]
  readonly txnPart: readonly AdmissionPlugin[]
}

export interface PluginSelection {
  /** The optional plugins to enable. */
  readonly enabled: readonly string[]
  /** The plugins to disable. */
  readonly disabled: readonly string[]
  readonly gates: Gates
}

/** The final object, and the additions that plugins make to the transaction that writes it. */
export interface TxnParts {
  readonly object: ApiObject | undefined
  readonly txnParts: readonly TxnPart[]
}

const noTxnParts: readonly TxnPart[] = []

export class AdmissionChain {
  readonly #context: PluginContext
  readonly #plugins: readonly AdmissionPlugin[]
  /** The inner map is keyed by operation and subresource. */
  readonly #cache = new WeakMap<Resource, Map<string, PluginsByPhase>>()

  constructor(
    plugins: readonly AdmissionPlugin[],
    context: PluginContext,
    { enabled = [], disabled = [], gates = defaultGates }: Partial<PluginSelection> = {}
  ) {
    this.#context = context
    const available = plugins.filter(({ gate }) => gate === undefined || gates.has(gate))
    this.#plugins = available.filter(
      ({ name, isOptional }) => (isOptional !== true || enabled.includes(name)) && !disabled.includes(name)
    )
  }

  /** Runs mutating admission, which precedes validation. Plugins may fill in defaults or reject the request. */
  *admit(admission: Admission): Flow<void> {
    const entries = admission.object?.metadata?.managedFields
    if (yield* this.#admitOnce(admission)) yield* this.#admitOnce(admission)
    if (admission.object?.metadata !== undefined) repairMetadata(admission.call, admission.object, entries)
  }

  /** Returns true if all plugins must be invoked again. */
  *#admitOnce(admission: Admission): Flow<boolean> {
    let needsReinvocation = false
    for (const plugin of this.#handlersOf(admission).admit) {
      const admitted = plugin.admit?.(this.#context, admission)
      const result = typeof admitted === 'object' ? yield* admitted : admitted
      if (result === 'again') needsReinvocation = true
    }
    return needsReinvocation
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
      const flow = plugin.validate?.(this.#context, admission)
      if (flow !== undefined) yield* flow
    }
  }

  /** Runs both phases for operations without object validation in between, which are delete and connect. */
  *admitAndValidate(admission: Admission): Flow<void> {
    yield* this.admit(admission)
    yield* this.validate(admission)
  }

  *collectTxnParts(admission: Admission): Flow<TxnParts> {
    const plugins = this.#handlersOf(admission).txnPart
    if (plugins.length === 0) return { object: admission.object, txnParts: noTxnParts }
    const txnParts: TxnPart[] = []
    let { object } = admission
    let isComplete = false
    try {
      for (const plugin of plugins) {
        const result = plugin.txnPart?.(
          this.#context,
          object === admission.object ? admission : { ...admission, object }
        )
        const part = result !== undefined && 'next' in result ? yield* result : result
        if (part === undefined) continue
        txnParts.push(part)
        object = part.object ?? object
      }
      isComplete = true
    } finally {
      // Settle the transaction parts that were already collected, because other requests may be waiting for the locks
      // that they hold.
      if (!isComplete) for (const part of txnParts) part.onSettled?.(undefined)
    }
    return { object, txnParts }
  }

  #handlersOf({ call, operation }: Admission): PluginsByPhase {
    const { subresource } = call.target
    const name = subresource === '' ? operation : `${operation} ${subresource}`
    return this.#cache.get(call.resource)?.get(name) ?? this.#findAndCache(call.resource, subresource, operation, name)
  }

  #findAndCache(resource: Resource, subresource: string, operation: Operation, name: string): PluginsByPhase {
    const found = this.#find(resource, subresource, operation)
    this.#cache.getOrInsertComputed(resource, () => new Map()).set(name, found)
    return found
  }

  #find(resource: Resource, subresource: string, operation: Operation): PluginsByPhase {
    const found = this.#plugins.filter(({ handles }) =>
      handles.some(rule => matchesRule(rule, resource, subresource, operation))
    )
    return {
      admit: found.filter(({ admit }) => admit !== undefined),
      allocate: found.filter(({ allocate }) => allocate !== undefined),
      validate: found.filter(({ validate }) => validate !== undefined),
      txnPart: found.filter(({ txnPart }) => txnPart !== undefined)
    }
  }
}

function matchesRule(
  { operations, group, resources, namespaced, custom }: PluginMatchRule,
  { kind }: Resource,
  subresource: string,
  operation: Operation
): boolean {
  if (
    !operations.includes(operation) ||
    (group !== undefined && group !== kind.group) ||
    (namespaced === true && !kind.namespaced)
  )
    return false
  if (custom === true && kind.schema === undefined) return false
  return (
    resources.includes('**') ||
    resources.includes(subresource === '' ? kind.plural : `${kind.plural}/${subresource}`) ||
    (subresource === '' && resources.includes('*'))
  )
}
