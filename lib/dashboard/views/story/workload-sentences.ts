// Writes the sentences about workloads: Deployments and similar objects, their pods, and standalone pods.

import { counted } from '../../../runtime/std/index.js'
import { listed } from '../naming.js'
import type { PodHappening, WorkloadHappening } from './happenings.js'
import type { Fate } from './narrator.js'
import { type Lapse, lapse, type Sentences } from './sentences.js'

const nearUs = 2_000_000
const longUs = 10_000_000 // Failures are merged over a longer time, because a failing pod usually fails repeatedly.

const detailMax = 120

interface Wish {
  readonly atUs: number
  /** A clause that names the cause, such as "it was created" or "it lost a pod". */
  readonly since: string
  readonly isLack: boolean
}

export class Workloads {
  readonly #sentences: Sentences
  readonly #fateOf: (address: string) => Fate | undefined
  readonly #wishes = new Map<string, Wish>()
  #givenUp: { readonly node: string; readonly fate: Fate | undefined } | undefined

  constructor(sentences: Sentences, fateOf: (address: string) => Fate | undefined) {
    this.#sentences = sentences
    this.#fateOf = fateOf
  }

  /** Returns whether the workload is still converging to a new spec. Missing pods are expected during that time. */
  isOnItsWay(key: string): boolean {
    return this.#wishes.get(key)?.isLack === false
  }

  hear(happening: WorkloadHappening | PodHappening): void {
    if ('owner' in happening) return this.#pod(happening)
    const { what, atUs, key, kind, name, replicas, ready, before } = happening
    const say = (tone: 'plain' | 'good' | 'wrong', text: (names: readonly string[]) => string, lapsed: Partial<Lapse> = {}): void =>
      this.#sentences.say(
        { atUs, tone, subject: key, ...lapsed, alike: `${what} ${kind}`, withinUs: what === 'met' ? 0 : nearUs / 4 },
        name,
        text
      )
    const several = (one: string, many: string) => (names: readonly string[]) => (names.length === 1 ? one : `${listed(names)} ${many}`)
    const pods = counted(replicas, 'pod')
    const isPod = kind === 'Pod'
    switch (what) {
      case 'asked':
        this.#wishes.set(key, { atUs, since: 'it was created', isLack: false })
        return say(
          'plain',
          isPod ? several(`Pod ${name} is requested`, 'are requested') : several(`${kind} ${name} requests ${pods}`, 'request pods')
        )
      case 'scaled':
        this.#wishes.set(key, { atUs, since: 'it was scaled', isLack: false })
        return say('plain', several(`${name} is scaled from ${before} to ${pods}`, 'are scaled'))
      case 'changed':
        this.#wishes.set(key, { atUs, since: 'it was updated', isLack: false })
        return say('plain', several(`${name} is updated`, 'are updated'))
      case 'deleted':
        this.#wishes.delete(key)
        return say('plain', several(`${kind} ${name} is deleted`, 'are deleted'))
      case 'lacking':
        this.#wishes.set(key, { atUs, since: 'it lost a pod', isLack: true })
        return say(
          'wrong',
          isPod
            ? several(`Pod ${name} is not ready`, 'are not ready')
            : several(`${name} has ${ready} of ${pods} ready`, 'are missing pods')
        )
      case 'met':
        return this.#met(happening, say)
    }
  }

  #met({ atUs, key, kind, name, replicas }: WorkloadHappening, say: (tone: 'good', text: () => string, lapsed: Lapse) => void): void {
    const wish = this.#wishes.get(key)
    this.#wishes.delete(key)
    if (wish === undefined || replicas === 0) return
    const all = replicas === 1 ? 'its pod ready' : `all ${replicas} pods ready`
    const text = kind === 'Pod' ? `Pod ${name} is ready` : kind === 'Job' ? `Job ${name} is complete` : `${name} has ${all}`
    const lost = this.#givenUp
    const lapsed =
      wish.isLack && lost?.fate !== undefined
        ? lapse(atUs, lost.fate.atUs, `${lost.node} ${lost.fate.how}`)
        : lapse(atUs, wish.atUs, wish.since)
    say('good', () => (wish.isLack ? `${text} again` : text), lapsed)
  }

  #pod({ what, atUs, name, owner, node, reason, detail }: PodHappening): void {
    if (what === 'givenUp') {
      this.#givenUp = { node, fate: this.#fateOf(`${node}/kubelet`) }
      const saying = { atUs, tone: 'wrong', subject: node, alike: `given up ${node}`, withinUs: nearUs } as const
      return this.#sentences.say(saying, node, (_, count) => `${counted(count, 'pod')} on ${node} ${count === 1 ? 'is' : 'are'} evicted`)
    }
    // Shortens the kubelet's message, which repeats names that the sentence already has: `back-off 10s restarting
    // failed container=web pod=web-1_default(…)`.
    const [first = ''] = detail
      .replace(/ pod=\S+/, '')
      .replace(/container=/, 'container ')
      .split('. ')
    const after = first.length > detailMax ? `${first.slice(0, detailMax)}…` : first
    const saying = { atUs, tone: 'wrong', subject: owner, after, alike: `fails ${owner} ${reason}`, withinUs: longUs } as const
    const isHomeless = reason === 'has no node'
    this.#sentences.say(saying, name, (names, count) => {
      const who = count > 1 ? `${count} pods of ${owner}` : names[0] === owner ? `Pod ${owner}` : `A pod of ${owner}`
      if (isHomeless) return `${who} ${count === 1 ? 'does' : 'do'} not fit on any node`
      return `${who} ${count === 1 ? 'fails' : 'fail'}: ${reason}`
    })
  }
}
