// Judges a story by what an observer has seen: the versions of objects in the store, and the states of actors. The
// observer reads no entry of the history, and a sentence that it does not understand is a mismatch.

import { ClusterHistory } from '../../../../../lib/observability/history/cluster/index.js'

const conditionOf = (object, type) => object?.status?.conditions?.find(condition => condition.type === type)?.status
const isReady = object => conditionOf(object, 'Ready') === 'True'
const isTerminating = object => object?.metadata.deletionTimestamp !== undefined
const readyOf = object => object?.status?.readyReplicas ?? 0
const leads = actor => actor?.state === 'running' && (actor.facts.role === 'leader' || actor.facts.leader === true)
const hasStarted = (before, after) => after.state !== 'down' && (before === undefined || before.state === 'down')
const isEvicted = pod => conditionOf(pod, 'DisruptionTarget') === 'True'
const namesIn = list => list.split(/, | and /)

export class Observer {
  readonly #seen = new ClusterHistory()
  readonly #toleranceUs

  /** A sentence has the time of its first subject, and the others follow within two seconds. */
  constructor(toleranceUs = 2_100_000) {
    this.#toleranceUs = toleranceUs
  }

  add(record): void {
    if (record.what === 'object' || record.what === 'actor') this.#seen.add([record])
  }

  /** Returns each change as its time, the state before it, the state after it, and the key or address. */
  #changes(prefix) {
    const { untilUs } = this.#seen
    const ofObjects = this.#seen.objectRecordsAt(untilUs, prefix).map(({ key }) => this.#seen.objectVersions(key))
    const actors = this.#seen.actorsAt(untilUs).filter(({ address }) => `@${address}`.match(`^${prefix}$`))
    const stateOf = record => (record?.what === 'object' ? (record.object ?? undefined) : record)
    return [...ofObjects, ...actors.map(({ address }) => this.#seen.actorStates(address))].flatMap(versions =>
      versions.map((version: any, index) => ({
        atUs: version.atUs,
        before: stateOf(versions[index - 1]),
        after: stateOf(version),
        name: version.key ?? version.address
      }))
    )
  }

  /** Returns whether the observer has seen what a sentence says, at its time. */
  confirms({ atUs, text }): boolean {
    const count = (prefix, test) =>
      this.#changes(prefix).filter(
        change => Math.abs(change.atUs - atUs) <= this.#toleranceUs && test(change.before, change.after)
      ).length
    const saw = (prefix, test) => count(prefix, test) > 0
    const nodes = test => names => namesIn(names).every(name => saw(`minions/${name}`, test))
    const web = test => saw('deployments/default/web', test)
    const pods = (wanted, test) => count('pods/default/web', test) >= Number(wanted)
    const lostLeader = (before, after) => before?.facts.leader && after.facts.leader === ''
    const gaveUp = (before, after) => leads(before) && !leads(after)
    const checks: [RegExp, (...groups) => boolean][] = [
      [/^(\d+) (\w+)s start$/, (wanted, actor) => count(`@.*/${actor}`, hasStarted) >= Number(wanted)],
      [/^(\S+)'s (\S+) (?:starts|restarts)$/, (machine, actor) => saw(`@${machine}/${actor}`, hasStarted)],
      [
        /^(\S+) restarts (.*)$/,
        (machine, actors) =>
          namesIn(actors).every(actor => /^\d+ more$/.test(actor) || saw(`@${machine}/${actor}`, hasStarted))
      ],
      [/^(\S+)'s (\S+) exits/, (machine, actor) => saw(`@${machine}/${actor}`, (_, after) => after.state === 'down')],
      [
        /^(\S+)'s (\S+) becomes leader(?: again)?(?: in term (\d+))?$/,
        (machine, actor, term) =>
          saw(
            `@${machine}/${actor}`,
            (before, after) =>
              !leads(before) && leads(after) && (term === undefined || after.facts.term === Number(term))
          )
      ],
      [/^(\S+)'s store loses its leader$/, machine => saw(`@${machine}/store`, lostLeader)],
      [/^(\d+) stores lose their leader$/, wanted => count('@.*/store', lostLeader) >= Number(wanted)],
      [
        /^(\S+)'s (\S+) (?:steps down|loses its leadership)/,
        (machine, actor) =>
          saw(`@${machine}/${actor}`, (before, after) => gaveUp(before, after) || after.state === 'down')
      ],
      [/^(.*) joins?$/, nodes(before => before === undefined)],
      [/^(.*) (?:is|are) Ready again$/, nodes((before, after) => !isReady(before) && isReady(after))],
      [/^(.*) (?:is|are) NotReady$/, nodes((before, after) => isReady(before) && !isReady(after))],
      [
        /^Deployment web requests (\d+) pods$/,
        wanted => web((before, after) => !before && after.spec.replicas === Number(wanted))
      ],
      [
        /^web is scaled(?: from (\d+))? to (\d+) pods?$/,
        (from, to) =>
          web(
            (before, after) =>
              after.spec.replicas === Number(to) &&
              before?.spec.replicas !== Number(to) &&
              (from === undefined || before.spec.replicas === Number(from))
          )
      ],
      [/^web is updated$/, () => web((before, after) => before?.metadata.generation !== after.metadata.generation)],
      [
        /^web has (?:all (\d+) pods|its pod) ready/,
        (wanted = 1) =>
          web((_, after) =>
            [readyOf(after), after.spec.replicas, after.status.replicas].every(value => value === Number(wanted))
          )
      ],
      [
        /^web has (\d+) of (\d+) pods? ready$/,
        (ready, wanted) =>
          web(
            (before, after) =>
              readyOf(after) === Number(ready) &&
              readyOf(before) > Number(ready) &&
              after.spec.replicas === Number(wanted)
          )
      ],
      [
        /^(\d+) pods? on (\S+) (?:is|are) evicted$/,
        (wanted, node) =>
          pods(
            wanted,
            (before, after) =>
              !isTerminating(before) && isTerminating(after) && isEvicted(after) && after.spec.nodeName === node
          )
      ],
      [
        /^(\d+) pods? of web (?:is|are) deleted$/,
        wanted => pods(wanted, (before, after) => before && !isTerminating(before) && (!after || isTerminating(after)))
      ],
      [
        /^(?:A pod|(\d+) pods) of web (?:does|do) not fit on any node$/,
        (wanted = 1) => pods(wanted, (_, after) => conditionOf(after, 'PodScheduled') === 'False')
      ],
      [
        /^(?:A pod|(\d+) pods) of web fails?: (?:exited with )?(.*)$/,
        (wanted = 1, reason) => pods(wanted, (_, after) => JSON.stringify(after?.status ?? {}).includes(reason))
      ]
    ]
    const [pattern, check] = checks.find(([pattern]) => pattern.test(text)) ?? []
    return check?.(...(pattern?.exec(text) ?? []).slice(1)) ?? false
  }

  /** Returns the elections, lost nodes and evictions that the observer has seen, and that no sentence tells. */
  untold(sentences): string[] {
    const select = (prefix, test, wordsOf) =>
      this.#changes(prefix)
        .filter(({ before, after }) => test(before, after))
        .map(change => ({ atUs: change.atUs, pattern: new RegExp(wordsOf(change)) }))
    const expected = [
      ...select(
        '@.*/store',
        (before, after) => before?.facts.role !== 'leader' && leads(after),
        ({ after }) => `becomes leader.* in term ${after.facts.term}$`
      ),
      ...select(
        'minions/',
        (before, after) => isReady(before) && after && !isReady(after),
        ({ after }) => `${after.metadata.name}.* NotReady$`
      ),
      ...select(
        'pods/',
        (before, after) => !isTerminating(before) && isTerminating(after) && isEvicted(after),
        ({ after }) => `on ${after.spec.nodeName} \\w+ evicted$`
      )
    ]
    const isTold = ({ atUs, pattern }) =>
      sentences.some(sentence => Math.abs(sentence.atUs - atUs) <= this.#toleranceUs && pattern.test(sentence.text))
    return expected.filter(change => !isTold(change)).map(({ atUs, pattern }) => `${atUs} ${pattern}`)
  }
}
