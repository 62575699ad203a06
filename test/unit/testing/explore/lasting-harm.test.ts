// Tests that what does no lasting harm is a note, with the id that it would have as a finding.

import t from 'tap'
import { learnReference, mergeIntoFindings } from '../../../../lib/testing/explore/analysis/index.js'
import { OperatorSupervisor } from '../../../../lib/testing/explore/runner/operator-supervisor.js'
import { RunScript } from './fake-run-builder.js'

function resultOf(plan: object, fault: (s: RunScript) => unknown, watched = ['configmaps']): string {
  const [first, replay, ...runs] = [true, true, false, false, false].map(hasFault => {
    const s = new RunScript()
    s.step('start')
    s.operator.put('ConfigMap lock')
    s.step('create', { watched })
    s.user.put('Widget web')
    s.operator.put('Service web')
    s.operator.put('ConfigMap owned', { metadata: s.ownedBy('Widget web') })
    s.operator.put('ConfigMap shared')
    if (!hasFault) return s.run()
    s.fire()
    fault(s)
    return { ...s.run({ step: 'create', ...plan }), isPatient: true }
  })
  const findings = mergeIntoFindings(learnReference(runs), [{ first, replays: [replay], controls: [] }])
  return findings.map(({ verdict, id }) => `${verdict} ${id}`).join()
}

t.test('a child that only a restart repairs is a finding if the operator claims it', async t => {
  const drift = (how: string, name: string, watched?: string[]): string => {
    const key = `ConfigMap ${name}`
    const plan = {
      kind: 'drift',
      child: { resource: 'configmaps', namespace: 'default', name, how, path: ['data', 'a'] }
    }
    const change = (s: RunScript) => (how === 'edit' ? s.user.put(key, { data: { a: 'edited' } }) : s.user.remove(key))
    return resultOf(plan, s => [change(s), s.restart(), s.operator.put(key, { data: null })], watched)
  }
  t.equal(drift('edit', 'owned'), 'finding not-reverted:configmaps')
  t.equal(drift('edit', 'owned', ['services']), 'note note:not-reverted:configmaps')
  t.equal(drift('edit', 'shared'), 'note note:not-reverted:configmaps')
  t.equal(drift('delete', 'shared'), 'finding not-restored:configmaps')
  t.equal(drift('delete', 'lock'), 'note note:not-restored:configmaps')
})

const exit = { step: 'create', user: 'operator', code: 1, signal: null, output: '' }

t.test('an exit at startup is a note, unless the operator goes on exiting', async t => {
  const exiting = (facts: object) => resultOf({ kind: 'kill' }, s => Object.assign(s.facts, facts))
  t.equal(exiting({ startupExits: [exit] }), 'note note:crash:exit')
  t.equal(exiting({ startupExits: [exit, exit], exits: [exit] }), 'finding crash:exit')
})

t.test('an exit belongs to the startup until the watches are open', async t => {
  const rows: [title: string, facts: object, startupExits: number][] = [
    ['it exits before it watches', {}, 2],
    ['it watches already', { open: ['pods'] }, 0],
    ['it has a nil pointer', { log: 'panic: runtime error: nil' }, 0],
    ['nothing has changed for the next start', { mayHaveFault: false }, 0],
    ['it has prepared its next start', { mayHaveFault: false, changed: true }, 2]
  ]
  for (const [title, { open = [], log = '', mayHaveFault = true, changed = false }, expected] of rows) {
    const recorder = { operatorRequests: [], resources: () => open, pull() {}, freeLeaderLocks() {} }
    const start = () => [recorder.operatorRequests.push({ changed }), program.exits.push(exit)]
    const program = { log, exits: [], clear() {}, start }
    const supervisor = new OperatorSupervisor(program, recorder, ['pods'], () => {})
    await supervisor.start()
    while (await supervisor.handleExits('create', mayHaveFault));
    t.equal(supervisor.startupExits.length, expected, title)
    t.ok(supervisor.exits.length > 0, 'an operator that never starts is not excused')
  }
})
