// Validates the history entries of a trace file, so that their readers can rely on the types.

import type { HistoryEntry } from './history-entry.js'
import { isNumber } from './message-batch.js'

type Check = (value: unknown) => boolean
type Fields = Readonly<Record<string, unknown>>

const isFields = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
const isText: Check = value => typeof value === 'string'
const isTextMap: Check = value => isFields(value) && Object.values(value).every(isText)

function optional(check: Check): Check {
  return value => value === undefined || check(value)
}

function listOf(check: Check): Check {
  return value => Array.isArray(value) && value.every(check)
}

function shape(checks: Readonly<Record<string, Check>>): Check {
  const fields = Object.entries(checks)
  return value => isFields(value) && fields.every(([name, check]) => check(value[name]))
}

/** Chooses the check by the value's field `type`. */
function oneOf(checks: Readonly<Record<string, Check>>): Check {
  const byType = new Map<unknown, Check>(Object.entries(checks))
  return value => isFields(value) && byType.get(value.type)?.(value) === true
}

const isTexts = listOf(isText)
const isOptionalText = optional(isText)

const isCauseObject = oneOf({
  write: shape({ revision: isNumber, stamp: isOptionalText }),
  state: shape({ revision: isNumber, stamp: isOptionalText, aspects: isTexts }),
  object: shape({ object: isText }),
  deletion: shape({ object: isText, uid: isOptionalText }),
  fault: shape({ id: isText }),
  machineFault: shape({ machine: isText, action: isText }),
  exit: shape({ address: isText, withinMs: optional(isNumber) }),
  silence: shape({
    address: isText,
    forMs: isNumber,
    reportedOn: isOptionalText,
    lease: optional(shape({ object: isText, revision: isNumber, stamp: isOptionalText }))
  }),
  request: shape({ servers: isTexts, forMs: isNumber, resource: isOptionalText }),
  service: shape({ object: isText, pod: isOptionalText, forMs: isNumber }),
  cache: shape({ server: isText, uid: isText, withinMs: isNumber }),
  missingContainer: shape({ address: isText, withinMs: isNumber }),
  forgottenPod: shape({ objects: isTexts })
})
const isCauses = listOf(value => isNumber(value) || isText(value) || isCauseObject(value))
const isAttribution = shape({ causes: isCauses, reason: isOptionalText, author: isOptionalText })

const entryChecks: Readonly<Record<HistoryEntry['type'], Check>> = {
  write: shape({
    object: isText,
    resource: isText,
    revision: isNumber,
    stamp: isOptionalText,
    previous: isNumber,
    from: isOptionalText,
    user: isOptionalText,
    program: isOptionalText,
    subresource: isOptionalText,
    changes: isTexts,
    state: optional(isTextMap),
    fields: optional(isTexts),
    moreFields: optional(isNumber),
    images: optional(listOf(shape({ container: isText, from: isText, to: isText }))),
    uid: isOptionalText,
    why: optional(isAttribution)
  }),
  decision: shape({ id: isText, object: isText, action: isText, why: isAttribution }),
  hold: shape({
    holder: isText,
    object: isText,
    text: isText,
    author: isOptionalText,
    causes: optional(isCauses),
    waitsFor: optional(isTexts)
  }),
  fault: shape({
    phase: isText,
    id: isText,
    action: isText,
    text: isText,
    effect: isText,
    targets: isTexts,
    selectors: optional(isTexts),
    pods: optional(isTexts),
    leaders: optional(isTexts),
    strength: optional(shape({ delayMs: isNumber, failShare: isNumber, rate: isNumber, offsetMs: optional(isNumber) }))
  }),
  action: shape({ id: isText, action: isText, text: isText, targets: isTexts, failure: isOptionalText }),
  component: shape({ component: isText, event: isText, reason: isOptionalText, causes: optional(isCauses) }),
  restore: shape({
    id: isText,
    backupRevision: isNumber,
    backupTerm: optional(isNumber),
    revision: isNumber,
    term: isNumber
  }),
  hit: shape({ id: isText, client: isText }),
  stall: shape({ client: isText, resource: isText, causes: isCauses }),
  drop: shape({ to: isText })
}

export const isHistoryEntry: Check = oneOf(entryChecks)
