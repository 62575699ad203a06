// Detects more or fewer creations and deletions than in the reference. Even a correct final state can hide a lost claim or a stale pod.

import { didIt, neverCame } from '../harm.js'
import { idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'
import type { Life, Reading } from '../reading.js'
import type { Phase, RecordedStep } from '../run.js'

const rolledBack = 'The operator acted on the stale state that it saw, then on the current one. It deleted no data itself.'
const collected =
  'SetControllerReference or similar code pointed the children at a deleted owner, so they were garbage collected and then recreated.'

export const counts: Oracle = context => {
  const { reading, phase, step, fault, isStepOfFault, isAfterUnseen } = context
  // The counts are not comparable after a `drift` fault, which also affects the dependents of its target, or after the
  // operator missed a step.
  if ((fault === 'drift' && isStepOfFault) || isAfterUnseen) return []
  const usual = phase === step ? context.expected.samples.map(sample => endsOf(sample.reading, sample.step)) : [[]]
  const ends = endsOf(reading, phase)
  const keys = new Set([...ends, ...usual.flat()].map(({ life }) => life.key))
  const ofKeys = [...keys].flatMap(key => {
    const only = (all: readonly End[]): End[] => all.filter(({ life }) => life.key === key)
    return [...tooFew(context, key, only(ends), usual.map(only)), ...tooMany(context, key, only(ends), usual.map(only))]
  })
  return [...ofKeys, ...doomed(context)]
}

interface End {
  readonly life: Life
  /** True if the object was created and deleted in the same phase. */
  readonly isBrief: boolean
}

const endsOf = (reading: Reading, phase: Phase): End[] =>
  reading.endedIn(phase).flatMap(life => (life.isDoomed ? [] : [{ life, isBrief: life.born?.phase === phase }]))

const older = (ends: readonly End[]): Life[] => ends.flatMap(({ life, isBrief }) => (isBrief ? [] : [life]))
const brief = (ends: readonly End[]): Life[] => ends.flatMap(({ life, isBrief }) => (isBrief ? [life] : []))

function tooFew(context: StepContext, key: string, ends: readonly End[], usual: readonly End[][]): Symptom[] {
  const { reading, phase, step, expected, differences } = context
  if (differences.some(one => one.key === key && one.path === undefined)) return []
  const [first = []] = usual
  const symptom = (what: string, title: string, write: Life['creation']): Symptom[] => {
    const harm = () => neverCame(expected.samples[0].reading, write)
    return [{ oracle: 'counts', id: idOf(what, key), rank: 'effect', title, line: title, mayHeal: true, harm }]
  }
  const objects = reading.state(phase).get(key)?.objects ?? []
  const isKept = objects.some(object => reading.lifeOf(object)?.born?.phase !== phase)
  if (isKept && usual.every(its => older(its).length > older(ends).length))
    return symptom('kept', `${key} is never replaced`, older(first)[0]?.deletion)
  const isAlwaysMade = step.role !== 'delete' && usual.every(its => brief(its).some(({ creation }) => creation !== undefined))
  const isMade = ends.length > 0 || objects.length > 0
  return isAlwaysMade && !isMade ? symptom('never-made', `${key} is never created`, brief(first)[0]?.creation) : []
}

function tooMany(context: StepContext, key: string, ends: readonly End[], usual: readonly End[][]): Symptom[] {
  const { reading, fault, isStepOfFault, differences } = context
  if (differences.some(one => one.key === key && one.path === undefined)) return []
  const beyond = (of: (ends: readonly End[]) => Life[]): Life[] => of(ends).slice(Math.max(...usual.map(its => of(its).length)))
  const symptom = (what: string, title: string, lives: readonly Life[], excuse: string | undefined): Symptom[] => {
    if (lives.length === 0) return []
    const line = `${title} (deletions: ${ends.length}, expected ${usual[0]?.length ?? 0})`
    const write = lives.map(({ creation, deletion }) => (what === 'deleted' ? deletion : (creation ?? deletion))).find(Boolean)
    const rank = write === undefined ? 'dependent' : what === 'deleted' ? 'object' : 'effect'
    return [{ oracle: 'counts', id: idOf(what, key), rank, title, line, mayHeal: false, excuse, harm: () => didIt(reading, write) }]
  }
  const lostTitle = `${key} is deleted${reading.state(context.phase).has(key) ? ' and recreated' : ''}`
  const briefTitle = `${key} is created and deleted unnecessarily`
  if (fault !== 'old-list' || !isStepOfFault) {
    const lost = symptom('deleted', lostTitle, beyond(older).slice(spareAtStart(context, key)), undefined)
    const isReplacedAnyway = usual.some(its => older(its).length > 0)
    return lost.length > 0 ? lost : symptom('surplus', briefTitle, beyond(brief), excuseOfBrief(context, beyond(brief), isReplacedAnyway))
  }
  // The cluster had settled before the fault began, so every later deletion is an extra one.
  const since = reading.run.fired?.revision ?? 0
  const later = ends.map(({ life }) => life).filter(({ ended }) => (ended?.revision ?? 0) > since)
  const lost = later.filter(({ born }) => (born?.revision ?? 0) <= since)
  if (lost.length === 0) return symptom('surplus', briefTitle, later, rolledBack)
  const isRollout = key.startsWith('Pod ') && (later.length > lost.length || key.includes('*'))
  const isHarm = key.startsWith('PersistentVolumeClaim ') || (!isRollout && lost.some(({ deletion }) => deletion !== undefined))
  const isCollected = lost.some(({ creation, deletion }) => creation !== undefined && deletion === undefined)
  return symptom('deleted', lostTitle, lost, isHarm ? undefined : isCollected ? collected : rolledBack)
}

/**
 * Returns how many more objects with this key the run had than the reference at the start of the step. They were
 * checked in the previous step, and deleting them is not a loss.
 */
function spareAtStart({ reading, step, expected }: StepContext, key: string): number {
  const countBefore = (its: Reading, now: RecordedStep): number => its.stateBefore(now)?.get(key)?.objects.length ?? 0
  const [usual] = expected.samples
  return Math.max(0, countBefore(reading, step) - countBefore(usual.reading, usual.step))
}

function excuseOfBrief({ fault, step }: StepContext, lives: readonly Life[], isReplacedAnyway: boolean): string | undefined {
  const isPod = lives[0]?.kind === 'Pod'
  if (!lives.some(({ creation, deletion }) => creation !== undefined || (deletion !== undefined && !isPod)))
    return 'A rollout took a different path to the same result.'
  if (step.role === 'delete') return 'The operator had not seen the deletion yet, and cleaned up when it did.'
  if (isReplacedAnyway && (isPod || fault !== 'late')) return 'The operator could not know that the work was done, so it repeated it.'
  const isGenerated = lives[0]?.key.includes('*') === true
  const isLost = fault === 'lose' || fault === 'lose-late'
  return isLost && isGenerated ? 'The operator retried a create that had worked, then removed the duplicate.' : undefined
}

function doomed({ reading, phase, fault }: StepContext): Symptom[] {
  const lives = reading.endedIn(phase).filter(({ isDoomed, creation }) => isDoomed && creation !== undefined)
  if (fault === undefined || lives[0] === undefined) return []
  const title = 'The operator creates children for a deleted owner'
  const line = `the garbage collector removes ${lives[0].key}${lives.length > 1 ? ` and ${lives.length - 1} more` : ''}`
  const excuse = 'Its cache still showed the owner. No operator can prevent that, and nothing is left behind.'
  return [{ oracle: 'counts', id: 'children-of-deleted-owner', rank: 'effect', title, line, mayHeal: false, excuse }]
}
