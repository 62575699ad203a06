// Defines the PriorityLevelConfiguration kind, which sets the concurrency of a priority level and whether excess
// requests are queued or rejected.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  nameColumn
} from '../../object/index.js'
import {
  defineKind,
  keepSpecAndAllMetadata,
  specAndMetadataFields,
  specChanged,
  statusSubresource
} from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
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
  statusResetFields: specAndMetadataFields,
  prepareForStatusUpdate: keepSpecAndAllMetadata,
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
    return [
      metadata.name ?? '',
      spec.type ?? '',
      ...numbers.map(value => value ?? '<none>'),
      age(metadata.creationTimestamp, nowMs)
    ]
  }
})

const types = ['Exempt', 'Limited']

function validateLevel({ metadata, spec }: PriorityLevelConfiguration, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const preserved = 'flowcontrol.k8s.io/v1beta3-preserve-zero-concurrency-shares'
  if (metadata.annotations?.[preserved] !== undefined)
    validator.forbidden('metadata.annotations', `annotation '${preserved}' is forbidden`)
  validator.enter('spec')
  const { type = '', limited, exempt } = spec
  if ((metadata.name === 'exempt') !== (type === 'Exempt')) {
    validator.invalid('type', type, "must be 'Exempt' if and only if `name` is 'exempt'")
  }
  if (type === 'Exempt') {
    if (limited !== undefined) validator.forbidden('limited', 'must be nil if the type is not Limited')
    validator.within('exempt', exempt, checkExempt)
  } else if (type === 'Limited') {
    if (exempt !== undefined) validator.forbidden('exempt', 'must be nil if the type is Limited')
    if (limited === undefined) validator.required('limited', 'must not be empty when type is Limited')
    validator.within('limited', limited, checkLimited)
  } else rejectType(validator, 'type', type, types)
  if (validator.gates.has('TaggedRulesEnforced')) checkUnions(validator, spec)
  return validator.errors
}

function rejectType(validator: FieldValidator, name: string, type: string, supported: readonly string[]): void {
  if (validator.gates.has('EmptyValuesRequired')) validator.oneOf(name, type, supported)
  else validator.notSupported(name, type, supported)
}

/**
 * Upstream's declarative validation checks which union members are set, even if `type` is invalid. An error that is
 * found twice is reported once.
 */
function checkUnions(validator: FieldValidator, { type, exempt, limited }: PriorityLevelConfiguration['spec']): void {
  if (exempt !== undefined && type !== 'Exempt') validator.forbidden('exempt', '')
  if (limited === undefined) return
  if (type !== 'Limited') validator.forbidden('limited', '')
  const { type: response, queuing } = limited.limitResponse ?? {}
  if (response === 'Queue' && queuing === undefined) validator.required('limited.limitResponse.queuing')
  if (response !== 'Queue' && queuing !== undefined) validator.forbidden('limited.limitResponse.queuing', '')
  validator.requireNonEmpty('limited.limitResponse.type', response)
}

function checkExempt(
  validator: FieldValidator,
  { nominalConcurrencyShares: shares = 0, lendablePercent = 0 }: LimitedLevel
): void {
  if (shares < 0) validator.invalid('nominalConcurrencyShares', shares, 'must be a non-negative integer')
  checkLendable(validator, lendablePercent)
}

function checkLendable(validator: FieldValidator, percent: number): void {
  if (percent < 0 || percent > 100)
    validator.invalid('lendablePercent', percent, 'must be between 0 and 100, inclusive')
}

const responses = ['Queue', 'Reject']

function checkLimited(validator: FieldValidator, limited: LimitedLevel): void {
  const {
    nominalConcurrencyShares: shares = 0,
    lendablePercent = 0,
    borrowingLimitPercent: borrowing = 0,
    limitResponse = {}
  } = limited
  if (shares < 0) validator.invalid('nominalConcurrencyShares', shares, 'must be a non-negative integer')
  const { type = '', queuing } = limitResponse
  if (type === 'Reject') {
    if (queuing !== undefined) {
      validator.forbidden('limitResponse.queuing', 'must be nil if limited.limitResponse.type is not Limited')
    }
  } else if (type === 'Queue') {
    if (queuing === undefined) {
      validator.required('limitResponse.queuing', 'must not be empty if limited.limitResponse.type is Limited')
    }
    validator.within('limitResponse.queuing', queuing, checkQueuing)
  } else rejectType(validator, 'limitResponse.type', type, responses)
  checkLendable(validator, lendablePercent)
  if (borrowing < 0)
    validator.invalid('borrowingLimitPercent', borrowing, 'if specified, must be a non-negative integer')
}

const queuesMax = 10_000_000
const hashBitsMax = 60

function checkQueuing(validator: FieldValidator, { queues = 0, handSize = 0, queueLengthLimit = 0 }: Queuing): void {
  if (queueLengthLimit <= 0) validator.invalid('queueLengthLimit', queueLengthLimit, 'must be positive')
  if (queues <= 0) validator.invalid('queues', queues, 'must be positive')
  else if (queues > queuesMax) validator.invalid('queues', queues, `must not be greater than ${queuesMax}`)
  if (handSize <= 0) validator.invalid('handSize', handSize, 'must be positive')
  else if (handSize > queues) validator.invalid('handSize', handSize, `should not be greater than queues (${queues})`)
  else if (requiredEntropyBits(queues, handSize) > hashBitsMax) {
    const detail = `required entropy bits of deckSize ${queues} and handSize ${handSize} should not be greater than ${hashBitsMax}`
    validator.invalid('handSize', handSize, detail)
  }
}

/** Returns the number of hash bits that shuffle sharding needs to pick a hand of queues from the deck of all queues. */
function requiredEntropyBits(deckSize: number, handSize: number): number {
  let bits = 0
  for (let dealt = 0; dealt < handSize && bits <= hashBitsMax; dealt++) bits += Math.log2(deckSize - dealt)
  return Math.ceil(bits)
}
