// Encodes a run as a URL fragment that is short enough to share and read:
//
//   seed=7&deeds=2500:kill:control-0:power,9000:cut:worker-2&at=9020.5&span=40&view=messages
//   seed=7&deeds=2500:lose:worker-1:share=0.5:for=10s
//   seed=7&apiservers=3&schedulers=2
//   seed=7&other=2500:cut:worker-2&other-until=30000&until=30000&at=9000
//   incident=dead-webhook&without=3
//   sim=kubernetes:7&faults=none
//
// A time is in virtual milliseconds, or is a set of words to wait for (`at=status+409`, see
// `time-or-event-trigger.ts`). The playground writes milliseconds. A link shows the same run to everyone. An invalid
// link, or one from a newer version, is rejected with an explanation.

import { percentDecode } from '../../../runtime/std/index.js'
import type { Action } from '../actions/index.js'
import { type Replicas, replicasDefault, replicasMax, seedDefault } from './defaults.js'
import type { RunPlan } from './forks.js'
import type { PlannedAction } from './interactive-simulation-base.js'
import type { Cue } from './time-or-event-trigger.js'

interface ViewOptions {
  /** The length of time that the diagrams show before the selected moment. */
  readonly spanUs?: number
  readonly view?: string
}

/** The run that is not shown, if the run has been forked. */
export interface OtherRunLink extends RunPlan {
  readonly untilUs: number
  /** Whether it is the fork, and the shown run is its original. */
  readonly isFork: boolean
}

/** All fields but `other` describe the run that is shown. */
export interface PlaygroundLink extends ViewOptions, RunPlan {
  /** The name of an experiment in `examples/incidents`, which has its own cluster and seed. */
  readonly incident?: string
  /** The name of the run that `kabuki playground EXPERIMENT` serves. */
  readonly experiment?: string
  readonly seed: number
  /** This is absent if the link has none of their fields. */
  readonly replicas?: Replicas
  /** Faults that are triggered by the events of a user's system, as in `kabuki sim --steps`. */
  readonly steps?: string
  /** The moment to show. If it is absent, the run plays from the start. */
  readonly at?: Cue
  /** How far the run has got, if that is later than the moment to show. */
  readonly untilUs?: number
  readonly other?: OtherRunLink
}

/** A run of `kabuki sim`, with its options. */
export interface SimLink extends ViewOptions {
  readonly sim: { readonly workload: string; readonly seed: number; readonly options: SimOptions }
  readonly atUs?: number
}

export interface SimOptions {
  readonly forMs?: number
  readonly faults?: readonly string[]
  readonly strikes?: readonly number[]
  readonly clients?: number
  readonly watchers?: number
  readonly operations?: number
}

/** An action's positional arguments and its flag-value pairs, as they appear in a link. */
export interface ActionArgs {
  readonly args: readonly string[]
  readonly options: readonly (readonly string[])[]
}

/**
 * Encodes and decodes actions. It is passed in because it needs the fault catalogue, which does not have to be loaded
 * for a link without actions.
 */
export interface ActionCodec {
  write(action: Action): ActionArgs
  /** Returns the action, an error message, or undefined if there is no action with this name. */
  read(name: string, args: ActionArgs): Action | string | undefined
}

const seedMax = 2 ** 32 - 1
const actionsMax = 200
const lengthMax = 16 * 1024 // Mail and chat programs may truncate longer links.
const atMsMax = 3_600_000 // Replaying an hour takes about a minute.
const countMax = 1_000_000

export const linkLimits = `${lengthMax / 1024} KiB, ${actionsMax} actions and a run's first hour`
const replicaFields = [
  ['apiservers', 'apiservers'],
  ['controller-managers', 'controllerManagers'],
  ['schedulers', 'schedulers']
] as const

class LinkError extends Error {}

const throwInvalid = (reason: string): never => {
  throw new LinkError(`This link is invalid: ${reason}. Ask for a new link, or remove everything after the #.`)
}
const throwUnsupported = (feature: string): never => {
  throw new LinkError(`This link needs a newer version of kabuki: this version does not support ${feature}.`)
}

// Writing --------------------------------------------------------------------------------------------

/** Returns undefined if the run exceeds a link's limits on actions, length or time. */
export function writeLink(link: PlaygroundLink | SimLink, codec: ActionCodec): string | undefined {
  const { spanUs, view } = link
  const at = 'sim' in link ? (link.atUs === undefined ? undefined : { atUs: link.atUs }) : link.at
  const parts = 'sim' in link ? simParts(link) : playgroundParts(link, codec)
  if (at !== undefined) parts.push(`at=${formatCue(at)}`)
  if (spanUs !== undefined) parts.push(`span=${spanUs / 1000}`)
  if (view !== undefined) parts.push(`view=${escapeText(view)}`)
  const text = parts.join('&')
  const isLong = 'sim' in link ? (link.sim.options.forMs ?? 0) > atMsMax : isTooLong(link) || isTooLong(link.other)
  return isLong || text.length > lengthMax || (at !== undefined && 'atUs' in at && at.atUs > atMsMax * 1000)
    ? undefined
    : text
}

const isTooLong = ({ deeds = [], untilUs = 0 }: Partial<Pick<OtherRunLink, 'deeds' | 'untilUs'>> = {}): boolean =>
  deeds.length > actionsMax || untilUs > atMsMax * 1000

function playgroundParts(link: PlaygroundLink, codec: ActionCodec): string[] {
  const { incident, experiment, seed, deeds, without, steps, untilUs, other } = link
  const formatActions = (actions: readonly PlannedAction[]): string =>
    actions.map(planned => formatAction(planned, codec)).join(',')
  const fields = {
    deeds: deeds.length === 0 ? undefined : formatActions(deeds),
    steps,
    without: without?.join(','),
    until: untilUs && untilUs / 1000,
    other: other && (formatActions(other.deeds) || 'none'),
    'other-without': other?.without?.join(','),
    'other-until': other && other.untilUs / 1000,
    shown: other?.isFork === true ? 'original' : undefined
  }
  const named = specifiedParts({ incident, experiment: experiment && escapeText(experiment) })
  const cluster = named.length > 0 ? named : [`seed=${seed}`, ...replicaParts(link)]
  return [...cluster, ...specifiedParts(fields)]
}

const specifiedParts = (fields: Readonly<Record<string, string | number | undefined>>): string[] =>
  Object.entries(fields).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]))

const formatCue = (cue: Cue): string => ('atUs' in cue ? String(cue.atUs / 1000) : escapeText(cue.words))

const replicaParts = ({ replicas = replicasDefault }: PlaygroundLink): string[] =>
  replicaFields
    .filter(([, key]) => replicas[key] !== replicasDefault[key])
    .map(([field, key]) => `${field}=${replicas[key]}`)

function simParts({ sim: { workload, seed, options } }: SimLink): string[] {
  const { forMs, faults, strikes, clients, watchers, operations } = options
  const list = (values: readonly unknown[] | undefined): string | undefined =>
    values === undefined ? undefined : values.length === 0 ? 'none' : values.join(',')
  const all = { for: forMs, faults: list(faults), strikes: list(strikes), clients, watchers, operations }
  return [`sim=${workload}:${seed}`, ...specifiedParts(all)]
}

function formatAction({ deed: action, ...cue }: PlannedAction, codec: ActionCodec): string {
  const { args, options } = codec.write(action)
  return [
    formatCue(cue),
    action.action,
    ...args.map(escapeText),
    ...options.map(pair => pair.map(escapeText).join('='))
  ].join(':')
}

/** Percent-encodes the text, but writes spaces as `+` and newlines as `~`, so that YAML stays short and readable. */
const escapeText = (text: string): string =>
  encodeURIComponent(text.replaceAll('~', '\0')).replace(
    /%(?:2F|20|0A|00)/g,
    code => ({ '%2F': '/', '%20': '+', '%0A': '~' })[code] ?? '%7E'
  )

const unescapeText = (text: string): string =>
  percentDecode(text.replaceAll('+', '%20').replaceAll('~', '%0A')) ?? throwInvalid('it contains a bad percent escape')

// Reading --------------------------------------------------------------------------------------------

/** Returns the parsed link or an error message. An empty fragment selects the default seed. */
export function parseLink(text: string, codec: ActionCodec): PlaygroundLink | SimLink | string {
  try {
    if (text.length > lengthMax) throwInvalid(`it is longer than ${lengthMax} characters`)
    return linkFromFields(parseFields(text), codec)
  } catch (error) {
    if (error instanceof LinkError) return error.message
    throw error
  }
}

const commonFields = ['at', 'span', 'view']
const runFields = ['deeds', 'until', 'other', 'other-until', 'shown', ...commonFields]
const fieldNames = {
  playground: ['seed', 'steps', ...replicaFields.map(([field]) => field), ...runFields],
  incident: ['incident', 'without', 'other-without', ...runFields],
  experiment: ['experiment', 'without', 'other-without', ...runFields],
  sim: ['sim', 'for', 'faults', 'strikes', 'clients', 'watchers', 'operations', ...commonFields]
}

function parseFields(text: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>()
  for (const part of text.replace(/^#/, '').split('&')) {
    if (part === '') continue
    const at = part.indexOf('=')
    if (at < 1) throwInvalid(`"${part.slice(0, 40)}" is not a name=value pair`)
    const name = part.slice(0, at)
    if (fields.has(name)) throwInvalid(`${name} appears twice`)
    fields.set(name, part.slice(at + 1))
  }
  return fields
}

function linkFromFields(fields: ReadonlyMap<string, string>, codec: ActionCodec): PlaygroundLink | SimLink {
  const allowed =
    fieldNames[(['sim', 'incident', 'experiment'] as const).find(name => fields.has(name)) ?? 'playground']
  for (const name of fields.keys()) if (!allowed.includes(name)) throwUnsupported(`"${name.slice(0, 40)}"`)
  const [at, span] = ['at', 'span'].map(name => fields.get(name))
  const view = fields.get('view')
  if (view !== undefined && !/^[a-z][a-z-]{0,31}$/.test(view)) throwInvalid('view is not a valid name')
  const viewOptions = {
    ...(span === undefined ? {} : { spanUs: Math.max(1, parseTimeUs(span)) }),
    ...(view === undefined ? {} : { view })
  }
  const sim = fields.get('sim')
  if (sim !== undefined)
    return { sim: parseSim(sim, fields), ...(at === undefined ? {} : { atUs: parseTimeUs(at) }), ...viewOptions }
  const text = fields.get('seed')
  const seed = text === undefined ? seedDefault : parseNumber(text, 'seed', seedMax)
  const steps = fields.get('steps')
  const replicas = parseReplicas(fields)
  const incident = fields.get('incident')
  const experiment = fields.get('experiment')
  const until = fields.get('until')
  const other = parseOtherRun(fields, codec)
  if (until !== undefined && !/^\d/.test(at ?? '')) throwInvalid('until needs a time in at')
  return {
    ...(incident !== undefined && { incident }),
    ...(experiment !== undefined && { experiment: unescapeText(experiment) }),
    seed,
    ...(replicas && { replicas }),
    ...parsePlan(fields.get('deeds') ?? '', fields.get('without'), codec),
    ...(until !== undefined && { untilUs: parseTimeUs(until) }),
    ...(other && { other }),
    ...(steps && { steps }),
    ...(at === undefined ? {} : { at: parseCue(at) }),
    ...viewOptions
  }
}

function parsePlan(actions: string, steps: string | undefined, codec: ActionCodec): RunPlan {
  const without = steps?.split(',').map(step => parseNumber(step, 'a step to leave out', countMax))
  return { deeds: parseActions(actions, codec), ...(without && { without }) }
}

function parseOtherRun(fields: ReadonlyMap<string, string>, codec: ActionCodec): OtherRunLink | undefined {
  const actions = fields.get('other')
  const shown = fields.get('shown')
  if (actions === undefined) {
    const stray = ['other-without', 'other-until', 'shown'].find(name => fields.has(name))
    return stray === undefined ? undefined : throwInvalid(`${stray} needs a second run in other`)
  }
  if (shown !== undefined && shown !== 'original' && shown !== 'fork') throwInvalid('shown must be original or fork')
  return {
    ...parsePlan(actions === 'none' ? '' : actions, fields.get('other-without'), codec),
    untilUs: parseTimeUs(fields.get('other-until') ?? '0'),
    isFork: shown === 'original'
  }
}

function parseReplicas(fields: ReadonlyMap<string, string>): Replicas | undefined {
  let replicas: Replicas | undefined
  for (const [field, key] of replicaFields) {
    const text = fields.get(field)
    if (text === undefined) continue
    const count = /^\d$/.test(text) ? Number(text) : 0
    if (count < 1 || count > replicasMax) throwInvalid(`${field} must be a whole number from 1 to ${replicasMax}`)
    replicas = { ...(replicas ?? replicasDefault), [key]: count }
  }
  return replicas
}

function parseSim(text: string, fields: ReadonlyMap<string, string>): SimLink['sim'] {
  const [workload = '', seed = '', rest] = text.split(':')
  if (!/^[a-z]{1,32}$/.test(workload) || rest !== undefined)
    throwInvalid('sim must name a workload and a seed, such as kubernetes:7')
  const number = (name: string, max = countMax): number | undefined => {
    const value = fields.get(name)
    return value === undefined ? undefined : parseNumber(value, name, max)
  }
  const list = (name: string): readonly string[] | undefined => {
    const value = fields.get(name)
    return value === undefined ? undefined : value === 'none' ? [] : value.split(',')
  }
  const options = {
    forMs: number('for', atMsMax),
    faults: list('faults'),
    strikes: list('strikes')?.map(strike => parseNumber(strike, 'strikes', countMax)),
    clients: number('clients'),
    watchers: number('watchers'),
    operations: number('operations')
  }
  const specified = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as SimOptions
  return { workload, seed: parseNumber(seed, 'the seed', seedMax), options: specified }
}

function parseNumber(text: string, name: string, max: number): number {
  const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN
  return value <= max ? value : throwInvalid(`${name} must be a whole number up to ${max}`)
}

function parseTimeUs(text: string): number {
  const ms = /^\d{1,9}(\.\d{1,3})?$/.test(text) ? Number(text) : Number.NaN
  return ms <= atMsMax ? Math.round(ms * 1000) : throwInvalid('times must be in milliseconds, up to one hour')
}

/** A cue that starts with a letter is a set of words. Anything else is a time. */
const parseCue = (text: string): Cue =>
  /^[a-z]/i.test(text) ? { words: unescapeText(text) } : { atUs: parseTimeUs(text) }

function parseActions(text: string, codec: ActionCodec): readonly PlannedAction[] {
  if (text === '') return []
  const actions = text.split(',').map(planned => parsePlannedAction(planned, codec))
  if (actions.length > actionsMax) throwInvalid(`it has more than ${actionsMax} actions`)
  const times = actions.flatMap(action => ('atUs' in action ? [action.atUs] : []))
  if (times.some((time, at) => at > 0 && time < (times[at - 1] ?? 0))) throwInvalid('its actions are not in time order')
  return actions
}

function parsePlannedAction(text: string, codec: ActionCodec): PlannedAction {
  const [time = '', name = '', ...parts] = text.split(':')
  if (name === '') throwInvalid('each action needs a time and a name')
  const cue = parseCue(time)
  // Handwritten YAML may contain an unescaped `=`.
  const isOption = (part: string): boolean => name !== 'apply' && part.includes('=')
  const args = parts.filter(part => !isOption(part)).map(unescapeText)
  const options = parts.filter(isOption).map(part => part.split(/=(.*)/, 2).map(unescapeText))
  const action = codec.read(name, { args, options }) ?? throwUnsupported(`the action "${name.slice(0, 40)}"`)
  return { ...cue, deed: typeof action === 'string' ? throwInvalid(action) : action }
}
