// Performs the single steps of an experiment, and remembers what must be undone.

import type { FaultRecord, Injected } from '../../faults/index.js'
import type { Result } from '../../kubernetes/client/index.js'
import { formatDuration, unreachable } from '../../runtime/std/index.js'
import type { Judgement } from './condition.js'
import type { Manifest, Single } from './experiment.js'
import { answerOf, type ExperimentHost, type Later, Obstacle, sleep, type Task } from './host.js'
import { everywhere, type Objects, whyOf } from './objects.js'
import type { Observer } from './observer.js'

interface Injection {
  readonly step: Extract<Single, { verb: 'fault' }>
  readonly atMs: number // The injection time on the host's clock.
  readonly answer: Later<Injected>
}

/** A step that may cause an outage. Only a fault has a response from the host. */
export type Harm = Injection | { readonly step: Single; readonly atMs: number; readonly answer?: never; isOver: boolean }

const evictEveryMs = 500
const uncordonMs = 30_000
const held = (text = ''): Judgement => ({ holds: true, text })
const judged = (answer: Result<unknown>): Judgement => (answer.ok ? held() : { holds: false, text: whyOf(answer.error) })

export class Performer {
  readonly harms: Harm[] = []
  /** When the latest step that can change the cluster ended. */
  actedMs = Number.NEGATIVE_INFINITY
  readonly #host: ExperimentHost
  readonly #objects: Objects
  readonly #observer: Observer
  readonly #cordoned = new Set<string>()
  #ended: readonly FaultRecord[] = []

  constructor(host: ExperimentHost, objects: Objects, observer: Observer) {
    this.#host = host
    this.#objects = objects
    this.#observer = observer
  }

  get injections(): readonly Injection[] {
    return this.harms.filter(harm => harm.answer !== undefined)
  }

  /** The distinct warnings of the injected faults. After `heal`, this includes those that were added while a fault was active. */
  get warnings(): readonly string[] {
    const all = this.injections.flatMap(({ step, answer }) => answer.value?.warnings?.map(text => `${step.fault.action}: ${text}`) ?? [])
    const later = this.#ended.flatMap(({ fault, warnings = [] }) => warnings.map(text => `${fault.action}: ${text}`))
    return [...new Set([...all, ...later])]
  }

  *perform(step: Single): Task<Judgement> {
    const harm = { step, atMs: this.#host.nowMs(), isOver: false }
    if (step.verb === 'drain' || step.verb === 'delete') this.harms.push(harm)
    const judgement = yield* this.#perform(step)
    harm.isOver = true
    if (!['sleep', 'wait', 'expect'].includes(step.verb)) this.actedMs = this.#host.nowMs()
    return judgement
  }

  *#perform(step: Single): Task<Judgement> {
    const [host, observer] = [this.#host, this.#observer]
    switch (step.verb) {
      case 'fault': {
        const injection = { step, atMs: host.nowMs(), answer: host.inject(step.fault) }
        this.harms.push(injection)
        return held((yield* answerOf(injection.answer, `${step.path}.fault`)).done)
      }
      case 'sleep':
        yield* sleep(host, step.forMs)
        return held()
      case 'wait':
        return yield* observer.until(() => observer.look(step.condition), true, step.withinMs)
      case 'expect':
        return yield* observer.until(() => observer.look(step.condition), false, step.forMs)
      case 'clock':
        yield* answerOf(host.advanceClock(step.byMs), step.path)
        return held()
      case 'apply':
        return yield* this.apply(step.manifests)
      case 'patch':
        return judged(yield* this.#objects.patch(step.object, step.patch))
      case 'delete':
        return judged(yield* this.#objects.delete(step.object))
      case 'drain':
        return yield* this.#drain(step)
      case 'run':
        return yield* this.#run(step)
      default:
        return unreachable(step)
    }
  }

  *apply(manifests: readonly Manifest[]): Task<Judgement> {
    for (const { object, path } of manifests) {
      const { holds, text } = judged(yield* this.#objects.apply(object, path))
      if (!holds) return { holds, text: `${object.kind} ${object.metadata.name}: ${text}` }
    }
    return held()
  }

  *#drain({ node, withinMs }: Extract<Single, { verb: 'drain' }>): Task<Judgement> {
    const untilMs = this.#host.nowMs() + withinMs
    const before = yield* this.#objects.list({ ...everywhere('nodes'), name: node })
    if (!before.ok) return judged(before)
    if (before.value.items.some(({ spec }) => spec?.unschedulable !== true)) this.#cordoned.add(node)
    const cordoned = yield* this.#objects.cordon(node, true)
    if (!cordoned.ok) return judged(cordoned)
    for (; ; yield* sleep(this.#host, evictEveryMs)) {
      const why = yield* this.#objects.evictFrom(node)
      if (why === undefined || this.#host.nowMs() >= untilMs) return { holds: why === undefined, text: why ?? '' }
    }
  }

  *#run({ command: text, exitCode, withinMs, path }: Extract<Single, { verb: 'run' }>): Task<Judgement> {
    const command = this.#host.run?.(text)
    if (command === undefined) throw new Obstacle('no program can reach this cluster', path)
    try {
      for (const untilMs = this.#host.nowMs() + withinMs; !command.exitCode.done; yield)
        if (this.#host.nowMs() >= untilMs)
          return { holds: false, text: `it did not exit within ${formatDuration(withinMs)}\n${command.output()}`.trimEnd() }
      const code = yield* answerOf(command.exitCode, path)
      return { holds: code === exitCode, text: `${code === exitCode ? '' : `it exited with ${code}\n`}${command.output()}`.trimEnd() }
    } finally {
      command.stop()
    }
  }

  /**
   * Heals only the faults that this experiment injected, and uncordons the nodes that it cordoned. Returns the records
   * of those faults.
   */
  *heal(): Task<readonly FaultRecord[]> {
    for (const { answer } of this.injections) while (!answer.done) yield
    const isOwn = ({ id }: FaultRecord): boolean => this.injections.some(({ answer }) => answer.value?.id === id)
    const { faults } = yield* answerOf(this.#host.faults())
    const healings = faults.filter(isOwn).map(({ id }) => this.#host.inject({ action: 'heal', targets: [id] }))
    for (const healing of healings) yield* answerOf(healing)
    for (const node of this.#cordoned) {
      const { holds, text } = yield* this.#observer.until(() => this.#uncordon(node), true, uncordonMs)
      if (!holds) throw new Obstacle(`${node} is still cordoned: ${text}`)
    }
    this.#cordoned.clear()
    this.#ended = (yield* answerOf(this.#host.faults())).ended.filter(isOwn)
    return this.#ended
  }

  *#uncordon(node: string): Task<Judgement> {
    const answer = yield* this.#objects.cordon(node, false)
    return !answer.ok && answer.error.code === 404 ? held() : judged(answer)
  }
}
