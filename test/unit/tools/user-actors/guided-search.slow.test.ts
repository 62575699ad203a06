// Tests the guided search: its abstract states, that it uses only the allowed faults, that its runs can be replayed,
// and `kabuki sim FILE` end to end.

import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import t from 'tap'
import { supervisorOf } from '../../../../actors/supervisor.js'
import { loadSystem } from '../../../../lib/tools/user-actors/index.js'
import { compile, importCompiled } from '../../../../lib/tools/user-actors/node/index.js'
import { computeSearchBounds, createPlanRunner, SearchPlanner } from '../../../../lib/tools/user-actors/search/index.js'
import { AbstractStates } from '../../../../lib/tools/user-actors/search/summarize-states-for-coverage.js'
import { command, runNode } from '../../../e2e/cli-cluster-harness.js'
import { isLong, skipUnlessLong } from '../../../support/long.js'
import { actorsImport, writeSystemFile } from './fixture-run-user-files.js'

const raft = loadSystem(await importCompiled(compile('examples/actors/raft-fixed.ts')))

/**
 * The sender announces a number to two listeners, and saves it first only if `savesFirst` is set. Only a crash within
 * that turn tells the two variants apart.
 */
const announcer = (savesFirst: boolean): string => `${actorsImport}
  const listeners = ['b/listener', 'c/listener']
  const sender = {
    init(ctx, _, saved) {
      ctx.timer('announce', 100)
      return { value: saved?.value }
    },
    on: { unused() {} },
    timers: {
      announce(ctx, state) {
        state.value ??= ctx.random()
        ${savesFirst ? 'ctx.save(state)' : ''}
        for (const to of listeners) ctx.tell(to, 'hear', state.value)
        ctx.save(state)
      }
    }
  }
  const listener = { init: () => ({}), on: { hear: (ctx, state, value) => ctx.show({ value: (state.value ??= value) }) } }
  export default defineSystem({
    machines: { a: { sender: start(sender) }, b: { listener: start(listener) }, c: { listener: start(listener) } },
    faults: ['kill'], forMs: 300, settleMs: 300,
    always: { agree: facts => new Set(listeners.flatMap(at => facts[at].value ?? [])).size < 2 }
  })`

const sim = (...args: string[]) => runNode([command, 'sim', ...args])
const withoutTimes = (text: string): string => text.replace(/ in [\d.]+m?s$/gm, '')

t.test(
  'the search distinguishes states by how values compare between actors, not by exact numbers or actor names',
  t => {
    const stateOf = (...actors: object[]): string => {
      const states = new AbstractStates(new Map(actors.map((_, at) => [`n${at}/raft`, 'raft'])))
      for (const [at, facts] of actors.entries())
        for (const [name, value] of Object.entries(facts)) states.set(`n${at}/raft`, name, value)
      const hashes = new Set<number>()
      states.report(hash => hashes.add(hash))
      return [...hashes].sort().join()
    }
    const baseline = stateOf({ role: 'leader', term: 2, log: '[1,2]' }, { role: 'follower', term: 2, log: '[1]' })
    t.equal(
      stateOf({ role: 'follower', term: 7, log: '[5,6]' }, { role: 'leader', term: 7, log: '[5,6,7,8]' }),
      baseline
    )
    t.not(
      stateOf({ role: 'leader', term: 2, log: '[1,2]' }, { role: 'follower', term: 3, log: '[1]' }),
      baseline,
      'a follower in a later term gives a different state'
    )
    t.not(
      stateOf({ role: 'leader', term: 2, log: '[1,2]' }, { role: 'follower', term: 2, log: '[9]' }),
      baseline,
      'diverged logs give a different state'
    )
    t.not(
      stateOf({ role: 'leader', term: 2, log: '[1]' }, { role: 'follower', term: 2, log: '[1,2]' }),
      baseline,
      'a leader that is behind gives a different state'
    )
    t.end()
  }
)

t.test(
  'the guided search injects only the allowed kinds of fault, and each run replays from its recorded faults',
  t => {
    const rows = [
      [['kill'], 'kill power'],
      [['kill --power', 'drift'], 'power'],
      [['pause', 'cut'], 'cut pause'],
      [['lose', 'duplicate'], 'drop duplicate'],
      [['duplicate', 'reorder'], 'duplicate hold repeat'],
      [undefined, 'cut drop duplicate hold kill pause power repeat']
    ] as const
    const run = createPlanRunner(raft, supervisorOf)
    for (const [faults, expected] of isLong ? rows : rows.slice(0, -1)) {
      const options = { faults, forMs: 1_000 }
      const planner = new SearchPlanner(computeSearchBounds(raft, 1, options))
      const actions = new Set<string>()
      const differing: number[] = []
      for (let count = 0; count < (faults === undefined ? 150 : 25); count++) {
        const plan = planner.next()
        const result = run(plan, options)
        planner.recordResult(result)
        for (const { step } of result.taken) actions.add(step.action)
        const replay = run({ ...plan, rules: [], steps: result.taken.map(({ step }) => step) }, options)
        if (JSON.stringify(replay) !== JSON.stringify(result)) differing.push(count)
      }
      t.strictSame([[...actions].sort().join(' '), differing], [expected, []], String(faults))
    }
    t.end()
  }
)

t.test(
  'the guided search reproducibly finds and shrinks a bug that needs a crash in the middle of a handler',
  { skip: skipUnlessLong },
  async t => {
    const file = writeSystemFile(announcer(false))
    t.equal((await sim(file, '--seeds', '50', '--search', '0')).code, 0, 'unguided seeds miss the bug')
    const [one, three] = [
      await sim(file, '--seeds', '50', '--jobs', '1'),
      await sim(file, '--seeds', '50', '--jobs', '3')
    ]
    t.equal(one.code, 1)
    t.equal(withoutTimes(three.stdout), withoutTimes(one.stdout))
    t.match(one.stdout, /fault: a crashes (right after it sends hear|just before it saves)/)
    const [, flags] = /repeat it: .* (--seed \d+ --strikes none --steps [^,\s]+(?:,[^,\s]+)?)\n/.exec(one.stdout)
    const again = await sim(file, ...flags.split(' '))
    const violationIn = (text: string) => /violated at .*\n.*\n.*\n/.exec(text)[0]
    t.strictSame([again.code, violationIn(again.stdout)], [1, violationIn(one.stdout)])
    const fixed = await sim(writeSystemFile(announcer(true)), ...flags.split(' '))
    t.match(fixed, { code: 0, stdout: /To check a fix, search again/ })
  }
)

t.test(
  'when the guided search finds a bug, the JSON output still lists every seed, and JUnit reports the failure',
  async t => {
    const file = writeSystemFile(announcer(false))
    const junit = join(dirname(file), 'junit.xml')
    const { code, stdout } = await sim(file, '--seeds', '220', '-o', 'json', '--junit', junit)
    const { ok, workloads, shrunk, search } = JSON.parse(stdout)
    t.strictSame([code, ok, search.ok, workloads[0].results.length, shrunk.length], [1, false, false, 220, 1])
    t.match(shrunk[0].repeat, /--steps /)
    t.notMatch(stdout, /"ran"/)
    t.match(readFileSync(junit, 'utf8'), /name="guided search"[^>]*>\s*<failure message="always: agree"/)
  }
)

t.test('a passing search reports its coverage, and says that it is not a proof', async t => {
  const { code, stdout } = await sim(writeSystemFile(announcer(true)), '--seeds', '30')
  t.equal(code, 0)
  t.match(stdout, /\nHandlers that never ran in a\/sender: on\.unused\.\nThe search reached \d+ distinct states, /)
  t.match(stdout, /is not a proof.*\nNo invariant was violated in 30 seeds and 300 guided runs\.\n$/)
  t.strictSame(
    stdout
      .split('\n')
      .slice(1)
      .filter(line => line.length > 80),
    []
  )
})

t.test('invalid combinations of search flags are rejected', async t => {
  const file = writeSystemFile(announcer(true))
  for (const [args, stderr] of [
    [['--search', '5'], /--search only applies to your own actors/],
    [[file, '--search', '5', '--faults', 'drift'], /--search needs one of the faults/],
    [[file, '--search', '5', '--strikes', '1'], /without --strikes/],
    [[file, '--steps', 'kill:x/y@saved.1:1ms'], /names x\/y, but the actors are/],
    [[file, '--steps', ''], /--steps is empty/],
    [[file, '--steps', 'soon'], /"soon" is not a step/]
  ] as const)
    t.match(await sim(...args), { code: 2, stderr }, args.join(' '))
})

t.test(
  'the search finds the unsaved vote in the Raft example, and the fixed examples pass',
  { skip: skipUnlessLong },
  async t => {
    t.match(await sim('examples/actors/raft.ts'), {
      code: 1,
      stdout: /votedFor=null\s+\(last.*a term has at most one leader/s
    })
    for (const name of ['raft-fixed', 'lock-mended', 'failover-mended', 'commit-mended'])
      t.hasStrict(await sim(`examples/actors/${name}.ts`, '--seeds', '100'), { code: 0 }, name)
  }
)
