// Writes the experiment that repeats a run's actions, with the same pauses between them. Whatever it cannot repeat is
// reported, and marked in the file.

import { type Fault, formatExactDuration } from '../../../faults/index.js'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { formatCount, toPrintableLine, wrapText } from '../../../runtime/std/index.js'
import { describeAction, isFault, isRaftAction, type ObjectAction } from '../actions/index.js'
import { type PlaygroundLink, playgroundClusterConfig, type Replicas, replicasDefault } from '../playground/index.js'
import { translateFaults } from './fault-steps.js'
import { translateObjectActions } from './object-steps.js'
import { type ScheduledAction, type ScheduleItem, schedule } from './schedule.js'
import { leaveOut, type Step, type TimedAction, type Translation } from './step.js'
import { asListItem, formatBlock, formatInline, indentLines } from './yaml-layout.js'

export interface ExperimentFile {
  readonly name: string
  readonly text: string
  /** One sentence for each action that the file does not repeat. */
  readonly omissions: readonly string[]
}

const commentWidth = 94
const nameLengthMax = 40

export interface SavedRun extends Pick<PlaygroundLink, 'seed' | 'replicas' | 'deeds'> {
  /** The indexes of the actions that have no result yet. */
  readonly pendingIndexes?: readonly number[]
}

/** `history` has the records of the run. */
export function toExperimentFile(run: SavedRun, history: ClusterHistory): ExperimentFile {
  const actions = run.deeds.flatMap(action => ('atUs' in action && action.atUs <= history.untilUs ? [action] : []))
  const translations = translate(history, actions)
  const pending = new Set(run.pendingIndexes?.map(index => run.deeds[index]))
  const translated = actions.map(action => {
    const translation = translations.get(action) ?? {}
    return { action, ...(pending.has(action) ? asPending(translation) : translation) }
  })
  const names: string[] = []
  const lines = formatItems(schedule(translated, history.untilUs), names, 4)
  const omissions = translated.flatMap(({ action, omission }) => (omission ? describeOmission(action, omission) : []))
  const futureCount = run.deeds.length - actions.length
  if (futureCount > 0) {
    omissions.push(
      `The run has not reached its last ${formatCount(futureCount, 'action')} yet, so the file ends there.`
    )
    lines.push(...toComment(omissions.at(-1) as string))
  }
  const name = `playground-${run.seed}.yaml`
  const text = [
    ...describeUse(name, names),
    `cluster: ${formatInline(clusterOf(run))}`,
    `seed: ${run.seed}`,
    'steps:',
    ...indentLines(lines),
    '# All faults are healed before these conditions are checked. Add your own.',
    'eventually:',
    '  - { get: nodes, condition: Ready }',
    ''
  ].join('\n')
  return { name, text, omissions }
}

/** A pending action may already have had a part of its effect, which stays in the file. */
function asPending(translation: Translation): Translation {
  if (translation.omission === undefined) return translation
  const reason = 'it is still pending: let time pass until it has a result, and save again'
  return { ...translation, omission: { ...translation.omission, reason } }
}

function translate(history: ClusterHistory, actions: readonly TimedAction[]): Map<TimedAction, Translation> {
  const translations = translateFaults(
    history,
    actions.filter((action): action is TimedAction<Fault> => isFault(action.deed))
  )
  const onObjects = actions.filter(
    (action): action is TimedAction<ObjectAction> => !isFault(action.deed) && !isRaftAction(action.deed)
  )
  for (const [action, translation] of translateObjectActions(history, onObjects)) translations.set(action, translation)
  for (const action of actions.filter(({ deed }) => isRaftAction(deed)))
    translations.set(action, leaveOut('only the playground can act on single messages and timers of Raft'))
  return translations
}

/** `names` gets the name of each step. `indent` is the number of columns before the fields of a step. */
function formatItems(items: readonly ScheduleItem[], names: string[], indent: number): string[] {
  return items.flatMap(item => {
    if (item.type === 'wait') return `- wait: ${formatWait(item.ms)}`
    if (item.type === 'action') return formatAction(item, names, indent)
    const request = formatAction(item.request, names, indent + 4)
    const meanwhile = asListItem(['steps:', ...indentLines(formatItems(item.meanwhile, names, indent + 8))])
    return asListItem(['together:', ...indentLines([...request, ...meanwhile])])
  })
}

function formatAction(
  { action, step, omission, withinMs }: ScheduledAction,
  names: string[],
  indent: number
): string[] {
  const omitted = omission === undefined ? [] : toComment(describeOmission(action, omission))
  if (step === undefined) return omitted
  const name = uniqueName(step, names)
  names.push(name)
  const comment = step.comment === undefined ? [] : toComment(step.comment)
  const within = withinMs !== undefined && { within: formatExactDuration(withinMs) }
  return [...omitted, ...comment, ...asListItem(formatBlock({ name, ...step.fields, ...within }, indent))]
}

const formatWait = (ms: number): string => (ms > 1_000 && ms % 1_000 !== 0 ? `${ms / 1000}s` : formatExactDuration(ms))

function describeOmission({ atUs, deed }: TimedAction, { part, reason }: NonNullable<Translation['omission']>): string {
  const action = `"${describeAction(deed)}" at ${(atUs / 1_000_000).toFixed(1)} s`
  return `${part === undefined ? action : `Of ${action}, ${part}`} is left out, because ${reason}.`
}

const toComment = (text: string): string[] =>
  wrapText(toPrintableLine(text), commentWidth)
    .split('\n')
    .map(line => `# ${line}`)

/** A name needs no quotes in a shell. */
function uniqueName({ words }: Step, taken: readonly string[]): string {
  const parts = words.join(' ').match(/[a-z0-9]+/gi) ?? []
  const base = parts.join('-').slice(0, nameLengthMax)
  let name = base
  for (let count = 2; taken.includes(name); count++) name = `${base}-again${count === 2 ? '' : `-${count}`}`
  return name
}

const describeUse = (file: string, names: readonly string[]): string[] => [
  '# These steps were saved from the playground. Generated names, the nodes of pods and exact times can',
  '# differ when they run again.',
  `#   kabuki chaos run ${file} --sim`,
  `#   kabuki study ${file}${names.length === 0 ? '' : ' --without NAME'}`
]

function clusterOf({ replicas = replicasDefault }: Pick<PlaygroundLink, 'replicas'>): object {
  const chosen = Object.entries(replicas).filter(([key, count]) => count !== replicasDefault[key as keyof Replicas])
  return { ...playgroundClusterConfig, ...Object.fromEntries(chosen) }
}
