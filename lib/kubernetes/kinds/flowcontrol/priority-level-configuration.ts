// Defines the PriorityLevelConfiguration kind, which sets the concurrency of a priority level and whether excess
// requests are queued or rejected.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, type Condition, column, type FieldError, nameColumn } from '../../object/index.js'
import { defineKind, keepWholeMetadata, nothingButStatus, specChanged, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkFlowConditions } from './flow-schema.js'

export interface PriorityLevelConfiguration extends ApiObject {
  spec: {
    exempt?: { lendablePercent?: number; nominalConcurrencyShares?: number }
    limited?: LimitedLevel
    type?: string // Exempt, Limited
  }
  status?: { conditions?: Condition[] }
}

export interface LimitedLevel {
  borrowingLimitPercent?: number
  lendablePercent?: number
  limitResponse?: { queuing?: Queuing; type?: string } // Queue, Reject
  nominalConcurrencyShares?: number
}

export interface Queuing {
  handSize?: number
  queueLengthLimit?: number
  queues?: number
}

export const priorityLevelConfigurationKind: Kind<PriorityLevelConfiguration> = defineKind<PriorityLevelConfiguration>({
  ...names.priorityLevelConfigurations,
  subresources: [statusSubresource('PriorityLevelConfiguration')],
  statusResets: nothingButStatus,
  prepareForStatusUpdate: keepWholeMetadata,
  defaults: level => {
    level.spec ??= {}
    const { exempt, limited } = level.spec
    if (exempt !== undefined) {
      exempt.nominalConcurrencyShares ??= 0
      exempt.lendablePercent ??= 0
    }
    if (limited === undefined) return
    limited.nominalConcurrencyShares ??= 30
    limited.lendablePercent ??= 0
    const { queuing } = limited.limitResponse ?? {}
    if (queuing === undefined) return
    queuing.queues ||= 64
    queuing.handSize ||= 8
    queuing.queueLengthLimit ||= 50
  },
  generationChanged: specChanged,
  validate: validateLevel,
  validateStatusUpdate: ({ status }) => checkFlowConditions(status?.conditions),
  columns: [
    nameColumn,
    column('Type', 'Whether it is limited.'),
    column('NominalConcurrencyShares', 'Its share of what is served at once.'),
    column('Queues', 'How many queues it has.'),
    column('HandSize', 'Among how many queues a flow has the choice.'),
    column('QueueLengthLimit', 'How many requests may wait in one.'),
    ageColumn
  ],
  cells: ({ metadata, spec }, nowMs) => {
    const { nominalConcurrencyShares: shares, limitResponse } = spec.limited ?? {}
    const { queues, handSize, queueLengthLimit } = limitResponse?.queuing ?? {}
    const numbers = [shares ?? spec.exempt?.nominalConcurrencyShares, queues, handSize, queueLengthLimit]
    return [metadata.name ?? '', spec.type ?? '', ...numbers.map(one => one ?? '<none>'), age(metadata.creationTimestamp, nowMs)]
  }
})

const types = ['Exempt', 'Limited']

function validateLevel({ metadata, spec }: PriorityLevelConfiguration, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const preserved = 'flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares'
  if (metadata.annotations?.[preserved] !== undefined) faults.forbidden('metadata.annotations', `annotation '${preserved}' is forbidden`)
  faults.enter('spec')
  const { type = '', limited, exempt } = spec
  if ((metadata.name === 'exempt') !== (type === 'Exempt')) {
    faults.invalid('type', type, "must be 'Exempt' if and only if `name` is 'exempt'")
  }
  if (type === 'Exempt') {
    if (limited !== undefined) faults.forbidden('limited', 'must be nil if the type is not Limited')
    faults.within('exempt', exempt, checkExempt)
  } else if (type === 'Limited') {
    if (exempt !== undefined) faults.forbidden('exempt', 'must be nil if the type is Limited')
    if (limited === undefined) faults.required('limited', 'must not be empty when type is Limited')
    faults.within('limited', limited, checkLimited)
  } else refuseType(faults, 'type', type, types)
  if (faults.gates.has('TaggedRulesEnforced')) checkUnions(faults, spec)
  return faults.errors
}

function refuseType(faults: Faults, name: string, type: string, supported: readonly string[]): void {
  if (faults.gates.has('EmptyValuesRequired')) faults.oneOf(name, type, supported)
  else faults.notSupported(name, type, supported)
}

/** Upstream's declarative validation checks these union members for every type. An error that is found twice is reported once. */
function checkUnions(faults: Faults, { type, exempt, limited }: PriorityLevelConfiguration['spec']): void {
  if (exempt !== undefined && type !== 'Exempt') faults.forbidden('exempt', '')
  if (limited === undefined) return
  if (type !== 'Limited') faults.forbidden('limited', '')
  const { type: response, queuing } = limited.limitResponse ?? {}
  if (response === 'Queue' && queuing === undefined) faults.required('limited.limitResponse.queuing')
  if (response !== 'Queue' && queuing !== undefined) faults.forbidden('limited.limitResponse.queuing', '')
  faults.needs('limited.limitResponse.type', response)
}

function checkExempt(faults: Faults, { nominalConcurrencyShares: shares = 0, lendablePercent = 0 }: LimitedLevel): void {
  if (shares < 0) faults.invalid('nominalConcurrencyShares', shares, 'must be a non-negative integer')
  checkLendable(faults, lendablePercent)
}

function checkLendable(faults: Faults, percent: number): void {
  if (percent < 0 || percent > 100) faults.invalid('lendablePercent', percent, 'must be between 0 and 100, inclusive')
}

const responses = ['Queue', 'Reject']

function checkLimited(faults: Faults, limited: LimitedLevel): void {
  const { nominalConcurrencyShares: shares = 0, lendablePercent = 0, borrowingLimitPercent: borrowing = 0, limitResponse = {} } = limited
  if (shares < 0) faults.invalid('nominalConcurrencyShares', shares, 'must be a non-negative integer')
  const { type = '', queuing } = limitResponse
  if (type === 'Reject') {
    if (queuing !== undefined) {
      faults.forbidden('limitResponse.queuing', 'must be nil if limited.limitResponse.type is not Limited')
    }
  } else if (type === 'Queue') {
    if (queuing === undefined) {
      faults.required('limitResponse.queuing', 'must not be empty if limited.limitResponse.type is Limited')
    }
    faults.within('limitResponse.queuing', queuing, checkQueuing)
  } else refuseType(faults, 'limitResponse.type', type, responses)
  checkLendable(faults, lendablePercent)
  if (borrowing < 0) faults.invalid('borrowingLimitPercent', borrowing, 'if specified, must be a non-negative integer')
}

const queuesMax = 10_000_000
const hashBitsMax = 60

function checkQueuing(faults: Faults, { queues = 0, handSize = 0, queueLengthLimit = 0 }: Queuing): void {
  if (queueLengthLimit <= 0) faults.invalid('queueLengthLimit', queueLengthLimit, 'must be positive')
  if (queues <= 0) faults.invalid('queues', queues, 'must be positive')
  else if (queues > queuesMax) faults.invalid('queues', queues, `must not be greater than ${queuesMax}`)
  if (handSize <= 0) faults.invalid('handSize', handSize, 'must be positive')
  else if (handSize > queues) faults.invalid('handSize', handSize, `should not be greater than queues (${queues})`)
  else if (hashBits(queues, handSize) > hashBitsMax) {
    const detail = `required entropy bits of deckSize ${queues} and handSize ${handSize} should not be greater than ${hashBitsMax}`
    faults.invalid('handSize', handSize, detail)
  }
}

/** Returns the number of hash bits that shuffle sharding needs to pick a hand of queues from the deck of all queues. */
function hashBits(deck: number, hand: number): number {
  let bits = 0
  for (let dealt = 0; dealt < hand && bits <= hashBitsMax; dealt++) bits += Math.log2(deck - dealt)
  return Math.ceil(bits)
}
