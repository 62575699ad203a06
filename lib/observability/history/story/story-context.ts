// Looks up what the history says about an entry's past, and words the time since then.

import type { FaultEffect, FaultEntry } from '../../../runtime/trace/index.js'
import type { ClusterHistory } from '../cluster/index.js'
import { type History, type Recorded, stepsLeadingTo } from '../why/index.js'
import { componentsAt } from './components.js'
import type { ElapsedTime } from './sentence.js'
import { describeActor, formatDurationUs, machineOf } from './wording.js'

const verbs: Readonly<Partial<Record<FaultEffect, string>>> = { down: 'died', paused: 'was paused', cut: 'was cut off' }

/** An actor or a machine that a sentence has already named, and the words that refer to it. */
interface Mention {
  readonly name: string
  readonly words: string
}

export class StoryContext {
  readonly causes: History
  readonly history: ClusterHistory

  constructor(history: ClusterHistory) {
    this.history = history
    this.causes = history.causes.at()
  }

  /** Returns words such as "6 ms after it was created", in the time of the cluster's clock. */
  elapsed({ atUs }: Recorded, { atUs: sinceUs }: Recorded, clause: string): ElapsedTime {
    const elapsedUs = Math.max(0, this.history.time.elapsedUs(sinceUs, atUs))
    return { sinceUs, after: `${formatDurationUs(elapsedUs)} after ${clause}` }
  }

  /** Returns the last fault among the recorded causes of an entry. */
  faultBehind(record: Recorded): Recorded<FaultEntry> | undefined {
    // Only the lookups of a component's own exit do without the other components, of which there can be thousands.
    const isExit = record.entry.type === 'component' && record.entry.event !== 'lost leader'
    const components = isExit ? [] : componentsAt(this.history, record.atUs)
    const step = stepsLeadingTo(this.causes, [record], components).findLast(({ type }) => type === 'fault')
    return (
      step && this.causes.faults.started.findLast(({ atUs, entry }) => entry.id === step.fault && atUs === step.atUs)
    )
  }

  /** Returns the time since the fault that caused an entry, such as "51 s after it died". */
  sinceFault(record: Recorded, mention?: Mention): ElapsedTime | undefined {
    const fault = this.faultBehind(record)
    return fault && this.since(record, fault, mention)
  }

  since(record: Recorded, fault: Recorded<FaultEntry>, mention?: Mention): ElapsedTime {
    return this.elapsed(record, fault, describeStart(fault.entry, mention))
  }
}

function describeStart({ id, effect, targets }: FaultEntry, mention: Mention | undefined): string {
  const verb = verbs[effect]
  const ends = targets.map(target => target.split('>'))
  const isEnd = (name: string): boolean => ends.every(pair => pair.includes(name))
  const isVictim = (name: string): boolean => (effect === 'cut' ? isEnd(name) : targets.includes(name))
  if (verb === undefined) return `the fault ${id} began`
  if (mention !== undefined && [mention.name, machineOf(mention.name)].some(isVictim)) return `${mention.words} ${verb}`
  const [victim, other] = (effect === 'cut' ? (ends[0] ?? []).filter(isEnd) : targets).filter(name => name !== '*')
  return victim === undefined || other !== undefined ? `the fault ${id} began` : `${describeActor(victim)} ${verb}`
}
