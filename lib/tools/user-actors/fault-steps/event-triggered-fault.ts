// A step is one fault that targets one event of a run, such as "kill n2 right after its third save". This file defines
// its text form, which is used in `kabuki sim --steps` and in playground links, and needs no quoting in either:
//
// - `kill:n2/raft@saved.3:1ms`
// - `cut:n1/raft@show.role.2:300ms:n2+n3`
// - `hold:n1/raft@send.vote.1:900ms:n3/raft@start.2`

import { percentDecode } from '../../../runtime/std/index.js'

const eventKinds = ['start', 'receive', 'send', 'saving', 'saved', 'show', 'timer'] as const
export type EventKind = (typeof eventKinds)[number]

/**
 * Identifies the nth event with this kind and name at an actor, counted from 1 across all of the actor's incarnations.
 */
export interface EventRef {
  readonly address: string
  readonly kind: EventKind
  /** The type of the message, or the name of the fact or timer. Empty for starts and saves. */
  readonly name: string
  readonly nth: number
}

export type StepAction =
  /** `power` is a power loss. It is like `kill`, except that peers are not notified. */
  | { readonly action: 'kill' | 'power' | 'pause'; readonly forMs: number }
  | { readonly action: 'cut'; readonly forMs: number; readonly machines: readonly string[] }
  | { readonly action: 'drop' }
  /** The message or its copy waits for the event `until`, but at most for `forMs`. */
  | { readonly action: 'hold' | 'repeat'; readonly forMs: number; readonly until?: EventRef }
  | { readonly action: 'duplicate' }

export type ActionName = StepAction['action']
export type FaultStep = StepAction & { readonly at: EventRef }

export const stepsMax = 100
const forMsMax = 600_000

export const isMessageAction = (action: ActionName): boolean => ['drop', 'hold', 'repeat', 'duplicate'].includes(action)

const escapeName = (name: string): string =>
  name.replace(/[^\w-]/gu, char =>
    char < '\x80' ? `%${char.charCodeAt(0).toString(16).padStart(2, '0')}` : encodeURIComponent(char)
  )

const formatEventRef = ({ address, kind, name, nth }: EventRef): string =>
  `${address}@${kind}${name === '' ? '' : `.${escapeName(name)}`}.${nth}`

export function formatStep(step: FaultStep): string {
  const parts = [step.action, formatEventRef(step.at)]
  if ('forMs' in step) parts.push(`${step.forMs}ms`)
  if ('machines' in step) parts.push(step.machines.join('+'))
  if ('until' in step && step.until !== undefined) parts.push(formatEventRef(step.until))
  return parts.join(':')
}

export const formatSteps = (steps: readonly FaultStep[]): string => steps.map(formatStep).join(',')

/** Throws an error that quotes the first invalid step. */
export function parseSteps(text: string): FaultStep[] {
  const texts = text === '' ? [] : text.split(',')
  if (texts.length > stepsMax) throw new Error(`a run can have at most ${stepsMax} steps`)
  return texts.map(item => {
    const step = parseStep(item.trim())
    if (step !== undefined) return step
    throw new Error(
      `${JSON.stringify(item.slice(0, 80))} is not a step such as kill:n2/raft@saved.3:1ms. Copy the steps from a report`
    )
  })
}

function parseStep(text: string): FaultStep | undefined {
  const [action, first = '', ...rest] = text.split(':')
  const at = parseRef(first)
  const [second = '', third = ''] = rest
  if (at === undefined || (isMessageAction(action as ActionName) && at.kind !== 'send')) return undefined
  const forMs = /^[1-9]\d{0,5}ms$/.test(second) ? Number.parseInt(second, 10) : Number.POSITIVE_INFINITY
  switch (action) {
    case 'kill':
    case 'power':
    case 'pause':
      return rest.length === 1 && forMs <= forMsMax ? { action, at, forMs } : undefined
    case 'cut':
      return rest.length === 2 && forMs <= forMsMax ? { action, at, forMs, machines: third.split('+') } : undefined
    case 'drop':
    case 'duplicate':
      return rest.length === 0 ? { action, at } : undefined
    case 'hold':
    case 'repeat': {
      const until = rest.length === 2 ? parseRef(third) : undefined
      if (forMs > forMsMax) return undefined
      return rest.length === 1 ? { action, at, forMs } : until && { action, at, forMs, until }
    }
    default:
      return undefined
  }
}

function parseRef(text: string): EventRef | undefined {
  const [, address, kindName, encoded = '', nth] =
    /^([a-z0-9/-]+)@([a-z]+)(?:\.([^.]+))?\.([1-9]\d{0,8})$/.exec(text) ?? []
  const kind = eventKinds.find(item => item === kindName)
  const name = percentDecode(encoded)
  return address === undefined || kind === undefined || name === undefined
    ? undefined
    : { address, kind, name, nth: Number(nth) }
}

/** Returns an error message if the steps do not fit a system with these addresses, and undefined otherwise. */
export function validateSteps(steps: readonly FaultStep[], addresses: readonly string[]): string | undefined {
  for (const step of steps) {
    const referenced = [step.at.address, ...('until' in step && step.until !== undefined ? [step.until.address] : [])]
    const isOtherMachine = (machine: string): boolean =>
      addresses.some(address => address.startsWith(`${machine}/`)) && !step.at.address.startsWith(`${machine}/`)
    const unknown = referenced.find(address => !addresses.includes(address))
    if (unknown !== undefined)
      return `the step ${formatStep(step)} names ${unknown}, but the actors are ${addresses.join(', ')}`
    if ('machines' in step && !step.machines.every(isOtherMachine))
      return `the step ${formatStep(step)} must name other machines of the system`
  }
  return undefined
}
