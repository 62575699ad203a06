// The `api` fault is a rule that applies one effect to matching API requests or watches (docs/reference/api-faults.md).

import type { ApiRule } from '../../kubernetes/apiserver/index.js'
import { type KindNames, kabukiGroup, names } from '../../kubernetes/names/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { runtimeMisses } from '../fault-misses.js'
import { formatNames, formatUntil } from '../message-formatting.js'
import { camelCase, type FaultOption, formatExactDuration, formatPercent } from '../options.js'

export interface ApiFaultOptions {
  readonly user?: string
  readonly group?: string
  /** The verbs to match, separated by commas. */
  readonly verb?: string
  /** The resources to match, separated by commas. A leading `-` excludes a resource. */
  readonly resource?: string
  readonly namespace?: string
  /** The object name to match. It may contain the wildcards `*` and `?`. */
  readonly name?: string
  /** If true, the rule matches only writes that change something. */
  readonly changes?: boolean
  readonly nth?: number
  readonly times?: number
  readonly share?: number
  readonly seed?: number
  readonly fail?: number
  readonly retryAfterMs?: number
  readonly loseAnswer?: boolean
  readonly reset?: boolean
  readonly delayMs?: number
  readonly hold?: 'before' | 'after'
  readonly watch?: 'hold' | 'end' | 'reset' | 'silence' | 'expire' | 'gap' | 'drop'
  readonly before?: number
  readonly stale?: number
  readonly asOf?: number
}
type ApiFault = FaultBase & ApiFaultOptions

const countMax = 1_000_000_000
const revisionMax = Number.MAX_SAFE_INTEGER
const delayMsMax = 600_000
const codes = [403, 409, 429, 500, 503, 504]
const watchEffects = ['hold', 'end', 'reset', 'silence', 'expire'] as const
const writeVerbs = ['create', 'update', 'patch', 'delete', 'deletecollection']
const verbs = ['get', 'list', 'watch', ...writeVerbs]
/** Components with these roles send no requests to the API. */
const nonClientRoles = ['store', 'etcd', 'etcd-storage', 'apiserver', 'containers', 'shim', 'container', 'runc']

/**
 * The effects for random faults. 409 and 403 are omitted, because the checker would report a 409 as a violation and
 * clients give up after a 403.
 */
const randomEffects: readonly ApiFaultOptions[] = [
  ...[429, 500, 503].map(fail => ({ fail })),
  { loseAnswer: true },
  { reset: true },
  { delayMs: 500 },
  { hold: 'before' },
  { hold: 'after' },
  ...watchEffects.map(watch => ({ watch })),
  { stale: 5 }
]

const textOption = (flag: string, help: string): FaultOption => ({ type: 'text', flag, help })

export const api: FaultKind<'api', ApiFaultOptions> = {
  name: 'api',
  summary: 'fail, lose, delay or hold the requests or watches of one client',
  targetType: 'part or nothing',
  traits: ['rule'],
  countsHits: true,
  supportsExternalNodes: true,
  options: {
    user: textOption('user', 'only requests from this user'),
    group: textOption('group', 'only requests from this group'),
    verb: textOption('verb', 'only these verbs, such as update,patch'),
    resource: textOption(
      'resource',
      'only these resources: pods, deployments.apps, pods/status; to exclude: -leases,-events'
    ),
    namespace: textOption('namespace', 'only requests in this namespace'),
    name: textOption('name', 'only objects with this name; * and ? are wildcards'),
    changes: { type: 'flag', flag: 'changes', help: 'only writes that change something' },
    nth: {
      type: 'integer',
      flag: 'nth',
      help: 'only the nth match; with --times, start at that match',
      min: 1,
      max: countMax
    },
    times: { type: 'integer', flag: 'times', help: 'fire at most this many times', min: 1, max: countMax },
    share: { type: 'share', flag: 'share', help: 'fire on this fraction of the matches, chosen at random' },
    seed: { type: 'integer', flag: 'seed', help: 'seed for the choice of --share', min: 0, max: 2 ** 32 - 1 },
    fail: {
      type: 'integer',
      flag: 'fail',
      help: `store nothing, and respond with one of ${codes.join(', ')}`,
      min: 400,
      max: 599
    },
    retryAfterMs: {
      type: 'duration',
      flag: 'retry-after',
      help: 'the Retry-After header for --fail 429 or 503; default: 1s for 429',
      min: 1_000,
      max: delayMsMax
    },
    loseAnswer: { type: 'flag', flag: 'lose-answer', help: 'store the write, then respond with 504' },
    reset: { type: 'flag', flag: 'reset', help: 'store the write, then reset the connection' },
    delayMs: {
      type: 'duration',
      flag: 'delay',
      help: 'delay each request, or each event with --watch hold',
      min: 1,
      max: delayMsMax
    },
    hold: {
      type: 'choice',
      flag: 'hold',
      help: 'hold requests until `chaos release`, before or after they are stored',
      choices: ['before', 'after']
    },
    watch: { type: 'choice', flag: 'watch', help: 'what to do to watches', choices: [...watchEffects, 'gap', 'drop'] },
    before: {
      type: 'integer',
      flag: 'before',
      help: 'with --watch expire: only watches from an older revision',
      min: 1,
      max: revisionMax
    },
    stale: {
      type: 'integer',
      flag: 'stale',
      help: 'leave the last n changes out of lists with resourceVersion=0',
      min: 1,
      max: 1024
    },
    asOf: {
      type: 'integer',
      flag: 'as-of',
      help: 'serve lists with resourceVersion=0 from this revision',
      min: 1,
      max: revisionMax
    }
  },
  check(fault) {
    checkEffect(fault)
    checkVerbs(fault)
    for (const resourceName of fault.resource?.split(',') ?? [])
      checkResource(resourceName.replace(/^-/, ''), resourceName.startsWith('-') ? undefined : fault.namespace)
  },
  rejection({ fault, hit }, { parts }) {
    const needsInformer = fault.verb === 'watch' || ['watch', 'stale'].includes(effectOf(fault).is)
    const controller = parts.find(
      ({ address, manager }) => manager !== undefined && hit.parts.some(({ name }) => name === address)
    )
    if (needsInformer && controller !== undefined)
      return `${controller.address} shares the watches of its manager: name ${controller.manager}, and choose the kind with --resource`
    const isApiClient = (name: string): boolean =>
      parts.some(({ address, role }) => address === name && !nonClientRoles.includes(role))
    const nonClient = hit.parts.find(({ kind, name }) => kind !== 'machine' && !isApiClient(name))
    return (
      nonClient &&
      `${nonClient.name} is not an API client: name a machine, a controller, a scheduler or a kubelet, or use --user`
    )
  },
  misses: ({ hit }, topology) =>
    topology.parts.some(({ role }) => role === 'kube-proxy')
      ? []
      : runtimeMisses(
          hit,
          topology,
          'calls',
          ['simulated'],
          containers => `nodes with ${containers} have no kube-proxy for the rule to hit`
        ),
  addConditions(conditions, { id, fault, hit }) {
    const { user, group, verb, resource, namespace, name, changes, nth, times, share, seed } = fault
    const from =
      hit.parts.length === 0 ? undefined : hit.parts.flatMap(target => [target.name, ...(target.controllers ?? [])])
    const effect = effectOf(fault)
    const verbs = verb?.split(',')
    conditions.api.push({
      id,
      from,
      user,
      group,
      verbs,
      resource,
      namespace,
      name,
      changes,
      nth,
      times,
      share,
      seed,
      effect
    })
  },
  resultMessage(resolved) {
    const targets = resolved.hit.parts.map(({ name }) => name)
    return `${resolved.id}: ${describeMatches({ ...resolved.fault, targets })} will ${describeEffect(resolved.fault)}, ${formatUntil(resolved)}`
  },
  sentence: fault => `You make ${describeMatches(fault)} ${describeEffect(fault)}`,
  random: { options: randomEffects.map(effect => ({ ...effect, share: 0.3 })) }
}

function effectOf({
  fail,
  retryAfterMs,
  loseAnswer,
  reset,
  delayMs,
  hold,
  watch,
  before,
  stale,
  asOf
}: ApiFault): ApiRule['effect'] {
  if (fail !== undefined) return { is: 'fail', code: fail, retryAfterSeconds: retryAfterMs && retryAfterMs / 1_000 }
  if (loseAnswer === true || reset === true) return { is: 'lose', by: reset === true ? 'reset' : 'timeout' }
  if (watch !== undefined) return { is: 'watch', how: watch, delayMs, before }
  if (asOf !== undefined) return { is: 'stale', revision: asOf }
  return stale === undefined ? { is: 'wait', at: hold ?? 'before', delayMs } : { is: 'stale', changes: stale }
}

// Validation

function checkEffect(fault: ApiFault): void {
  const { fail, retryAfterMs, loseAnswer, reset, delayMs, hold, watch, stale, asOf, seed, share, pick } = fault
  const lost = reset === true ? { reset } : { 'lose-answer': loseAnswer }
  const all = {
    fail,
    ...lost,
    delay: watch === 'hold' || hold === 'after' ? undefined : delayMs,
    hold,
    watch,
    stale,
    'as-of': asOf
  }
  const [first, second] = Object.entries(all).flatMap(([flag, value]) => (value === undefined ? [] : [flag]))
  if (first === undefined)
    throw new FaultError('api needs an effect: --fail, --lose-answer, --reset, --delay, --hold, --watch or --stale')
  if (second !== undefined)
    throw new FaultError(`a rule has one effect: create one rule for --${first} and one for --${second}`, [
      camelCase(second)
    ])
  if (fail !== undefined && !codes.includes(fail))
    throw new FaultError(`fail: expected one of ${codes.join(', ')}`, ['fail'])
  if (retryAfterMs !== undefined && fail !== 429 && fail !== 503)
    throw new FaultError('--retry-after requires --fail 429 or --fail 503', ['retryAfter'])
  if ((retryAfterMs ?? 0) % 1_000 !== 0) throw new FaultError('retryAfter: expected whole seconds', ['retryAfter'])
  if (fault.before !== undefined && watch !== 'expire')
    throw new FaultError('--before requires --watch expire', ['before'])
  if (fault.changes === true && (watch ?? stale ?? asOf) !== undefined)
    throw new FaultError(`--changes applies to writes, but --${first} does not: remove one`, ['changes'])
  if (seed !== undefined && share === undefined && pick === undefined)
    throw new FaultError('--seed has no effect without --share: add --share, or remove --seed', ['seed'])
}

/** Rejects a rule that lists a verb to which its effect cannot apply. */
function checkVerbs(fault: ApiFault): void {
  const effect = effectOf(fault)
  const affectsResponse = effect.is === 'lose' || (effect.is === 'wait' && effect.at === 'after')
  const possible =
    { watch: ['watch'], stale: ['list'] }[effect.is as string] ??
    (fault.fail === 409 || fault.changes === true
      ? writeVerbs
      : verbs.filter(verb => !affectsResponse || verb !== 'watch'))
  for (const verb of fault.verb?.split(',') ?? []) {
    if (!verbs.includes(verb)) throw new FaultError(`verb: expected ${verbs.join(', ')}`, ['verb'])
    if (!possible.includes(verb))
      throw new FaultError(`this effect does not apply to ${verb}, only to: ${possible.join(', ')}`, ['verb'])
  }
}

/**
 * An unknown resource is accepted because a CRD may define it later. A built-in resource that is given by its kind or
 * short name is rejected.
 */
function checkResource(resource: string, namespace: string | undefined): void {
  const reject = (reason: string, field = 'resource'): never => {
    throw new FaultError(reason, [field])
  }
  const [, plural = '', group] = /^([\w-]+)(?:\.([a-z0-9.-]+))?(?:\/(?:[a-z]+|\*))?$/.exec(resource) ?? []
  if (group === kabukiGroup || (group === undefined && ['faults', 'actors'].includes(plural)))
    reject(`rules cannot match the group ${kabukiGroup}, which is needed to end them`)
  const kinds = (Object.values(names) as KindNames[]).filter(kind => group === undefined || kind.group === group)
  const exactMatch = kinds.find(kind => kind.plural === plural)
  const lowerCased = plural.toLowerCase()
  const nearMatch = kinds.find(kind => [kind.plural, kind.kind.toLowerCase(), ...kind.shortNames].includes(lowerCased))
  if (exactMatch === undefined && nearMatch !== undefined)
    reject(`resource: expected the plural, as in RBAC: ${nearMatch.plural}`)
  if (plural === '' || plural !== lowerCased)
    reject('resource: expected a lower-case plural: pods, deployments.apps, pods/status')
  if (exactMatch?.namespaced === false && plural !== 'namespaces' && namespace !== undefined)
    reject(`${plural} are not namespaced`, 'namespace')
}

// Descriptions

/** Describes the requests that a rule matches, such as `2 requests (create configmaps) of ann`. */
function describeMatches(fault: ApiFault): string {
  const { targets, user, group, verb, resource, namespace, name, nth, times, share, watch, before } = fault
  const singular =
    watch !== undefined
      ? 'watch'
      : effectOf(fault).is === 'stale'
        ? 'list'
        : fault.changes === true
          ? 'change'
          : 'request'
  const plural = singular === 'watch' ? 'watches' : `${singular}s`
  const counted = times === undefined ? plural : times === 1 ? `one ${singular}` : `${times} ${plural}`
  const quantity =
    nth === undefined ? counted : times === undefined ? `${singular} ${nth}` : `${counted} starting at number ${nth}`
  const filters = [verb, resource, name, namespace && `in ${namespace}`, before && `from before revision ${before}`]
    .filter(Boolean)
    .join(' ')
  const clients =
    [user, group && `the group ${group}`, formatNames(targets)].filter(Boolean).join(' and ') || 'everybody'
  return `${quantity}${filters && ` (${filters})`} of ${clients}${share === undefined ? '' : `, with a probability of ${formatPercent(share)},`}`
}

const watchEffectTexts = {
  hold: 'be held back',
  end: 'end',
  reset: 'be reset',
  silence: 'fall silent',
  expire: 'expire with 410',
  gap: 'miss all events, and then expire with 410',
  drop: 'lose their connection without notice'
}

function describeEffect(fault: ApiFault): string {
  const effect = effectOf(fault)
  if (fault.delayMs !== undefined)
    return `be ${fault.hold === 'after' ? 'answered ' : ''}${formatExactDuration(fault.delayMs)} late`
  switch (effect.is) {
    case 'fail':
      return `fail with ${effect.code}`
    case 'lose':
      return effect.by === 'reset' ? 'take effect and lose the connection' : 'take effect and time out'
    case 'wait':
      return `wait ${effect.at} the commit`
    case 'stale':
      if ('revision' in effect) return `show the state at revision ${effect.revision}`
      return `lack the last ${effect.changes === 1 ? 'change' : `${effect.changes} changes`}`
    case 'watch':
      return watchEffectTexts[effect.how]
  }
}
