// Admission: asks the plugins that handle a request, in their order. Which those are is worked out once for each resource and operation;
// who has none pays for nothing.

import type { Flow } from '../../../runtime/actor/index.js'
import { defaultGates, type Gates } from '../../gates/index.js'
import type { ApiObject } from '../../object/index.js'
import type { Resource } from '../resources/catalogue.js'
import type { Serving } from '../serving.js'
import { tidyMetadata } from './metadata.js'
import type { Admission, Handled, Operation, Plugin, TxnPart } from './plugin.js'

interface Handlers {
  readonly admit: readonly Plugin[]
  readonly allocate: readonly Plugin[]
  readonly validate: readonly Plugin[]
  readonly txnPart: readonly Plugin[]
}

export interface PluginChoice {
  /** Those that take part only where they are asked for. */
  readonly wanted: readonly string[]
  /** Those that take none. */
  readonly unwanted: readonly string[]
  readonly gates: Gates
}

export class AdmissionChain {
  readonly #plugins: readonly Plugin[]
  readonly #known = new WeakMap<Resource, Map<string, Handlers>>() // By operation and subresource.

  constructor(plugins: readonly Plugin[], { wanted = [], unwanted = [], gates = defaultGates }: Partial<PluginChoice> = {}) {
    const open = plugins.filter(({ gate }) => gate === undefined || gates.has(gate))
    this.#plugins = open.filter(({ name, isOptional }) => (isOptional !== true || wanted.includes(name)) && !unwanted.includes(name))
  }

  /** `subresource`: '' for the resource itself. */
  handlers(resource: Resource, subresource: string, operation: Operation): Handlers {
    const name = subresource === '' ? operation : `${operation} ${subresource}`
    return this.#known.get(resource)?.get(name) ?? this.#learn(resource, subresource, operation, name)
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

const handlersOf = ({ admission }: Serving, { call, operation }: Admission): Handlers =>
  admission.handlers(call.resource, call.target.subresource, operation)

/** Before the object is validated: plugins fill in what is missing, and refuse. */
export function* admit(serving: Serving, admission: Admission): Flow<void> {
  const entries = admission.object?.metadata?.managedFields
  if (yield* admitOnce(serving, admission)) yield* admitOnce(serving, admission)
  if (admission.object?.metadata !== undefined) tidyMetadata(admission.call, admission.object, entries)
}

/** True: all are to be asked once more. */
function* admitOnce(serving: Serving, admission: Admission): Flow<boolean> {
  let isAgain = false
  for (const plugin of handlersOf(serving, admission).admit) {
    const admitted = plugin.admit?.(serving, admission)
    const said = typeof admitted === 'object' ? yield* admitted : admitted
    if (said === 'again') isAgain = true
  }
  return isAgain
}

/** The same request with what was allocated for its object; the very same if that is nothing. */
export function* allocate(serving: Serving, admission: Admission): Flow<Admission> {
  let allocated = admission
  for (const plugin of handlersOf(serving, admission).allocate) {
    const object = plugin.allocate && (yield* plugin.allocate(serving, allocated))
    if (object !== undefined) allocated = { ...allocated, object }
  }
  return allocated
}

/** After it was found valid. */
export function* validate(serving: Serving, admission: Admission): Flow<void> {
  for (const plugin of handlersOf(serving, admission).validate) {
    const waiting = plugin.validate?.(serving, admission)
    if (waiting !== undefined) yield* waiting
  }
}

/** Both at once, of what has no rules in between: a deletion, a connection. */
export function* admitWhole(serving: Serving, admission: Admission): Flow<void> {
  yield* admit(serving, admission)
  yield* validate(serving, admission)
}

/** What goes along with the write of an object, and the object as it is to be written. */
export interface TxnParts {
  readonly object: ApiObject | undefined
  readonly txnParts: readonly TxnPart[]
}

const nobody: readonly TxnPart[] = []

export function* collectTxnParts(serving: Serving, admission: Admission): Flow<TxnParts> {
  const plugins = handlersOf(serving, admission).txnPart
  if (plugins.length === 0) return { object: admission.object, txnParts: nobody }
  const txnParts: TxnPart[] = []
  let { object } = admission
  let isWhole = false
  try {
    for (const plugin of plugins) {
      const asked = plugin.txnPart?.(serving, object === admission.object ? admission : { ...admission, object })
      const part = asked !== undefined && 'next' in asked ? yield* asked : asked
      if (part === undefined) continue
      txnParts.push(part)
      object = part.object ?? object
    }
    isWhole = true
  } finally {
    if (!isWhole) for (const part of txnParts) part.settled?.(undefined) // Others wait in line behind them.
  }
  return { object, txnParts }
}
