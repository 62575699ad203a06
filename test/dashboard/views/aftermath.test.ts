// The aftermath of a fault: its four times, and what is said when one of them never comes.

import t from 'tap'
import { milestoneLines, verdictLines } from '../../../bin/format/story.js'
import { Aftermath, type FaultAccount, isSettled } from '../../../lib/dashboard/views/index.js'
import type { ActionRecord, TraceRecord } from '../../../lib/runtime/trace/index.js'

const ms = 1_000
const faultUs = 1_000 * ms

const store = (atUs: number, machine: string, role: string, leader: string, state: 'running' | 'down' = 'running'): TraceRecord => ({
  ...{ what: 'actor', atUs, address: `${machine}/store`, actor: 'store', thread: machine, state, reason: '' },
  facts: { role, term: leader === 'b' ? 2 : 1, leader }
})
const message = (atUs: number, more: object): TraceRecord => ({
  ...{ what: 'message', atUs, sentUs: atUs, id: atUs, cause: 0, from: 'b/store', to: 'a/apiserver', kind: 'answer', type: '', text: '' },
  ...more
})
const wrote = (atUs: number): TraceRecord => message(atUs, { text: 'succeeded true' })
const web = (atUs: number, readyReplicas: number): TraceRecord => ({
  ...{ what: 'object', atUs, revision: atUs, key: 'statefulsets/default/web' },
  object: { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata: { name: 'web' }, spec: { replicas: 1 }, status: { readyReplicas } }
})
const kill: ActionRecord = { what: 'deed', atUs: faultUs, deed: 'kill', text: 'You kill a/store', targets: ['a/store'], isHarm: true }
const before = [store(1, 'a', 'leader', 'a'), store(2, 'b', 'follower', 'a'), store(3, 'c', 'follower', 'a'), web(4, 1), wrote(5)]
const election = [
  store(faultUs + ms, 'a', 'leader', 'a', 'down'),
  store(faultUs + 2 * ms, 'b', 'follower', ''),
  store(faultUs + 6 * ms, 'b', 'leader', 'b')
]
const back = store(faultUs + 300 * ms, 'a', 'follower', 'b')
const written = { isConcerned: true, atUs: faultUs + 9 * ms }
const rejected = { isConcerned: true, failure: 'connection refused' }

/** `endUs` null: the fault is in force. */
function accountOf(
  records: readonly TraceRecord[],
  endUs: number | null = faultUs,
  action = kill,
  write: FaultAccount['write'] = written
): FaultAccount {
  const aftermath = new Aftermath()
  aftermath.add([...before, action, ...records, message(faultUs + 5_000 * ms, {})].sort((a, b) => a.atUs - b.atUs))
  return aftermath.accountOf(action, endUs ?? undefined, write)
}

const told = (account: FaultAccount, inForce: string[] = []): string[] => [...milestoneLines(account), ...verdictLines(account, inForce)]

t.test('a leader is killed and comes back', async t => {
  const account = accountOf([...election, wrote(faultUs + ms / 2), wrote(faultUs + 9 * ms), back])
  t.strictSame(told(account), ['noticed after 2 ms', 'new leader after 6 ms: b/store', 'first write after 9 ms', 'recovered after 300 ms'])
  t.ok(isSettled(account))
})

t.test('what never happens is said so', async t => {
  const account = accountOf(election.slice(0, 1), null, kill, rejected)
  t.strictSame(told(account, ['kill-1']), [
    'not noticed: there was no election, and no node or workload was marked',
    'no new leader',
    'no write succeeded in 5 s: connection refused',
    'not recovered after 5 s:',
    '  kill-1 is still active: `kabuki chaos heal kill-1` ends it',
    ...['  store has no leader', '  a is down']
  ])
  t.notOk(isSettled(account))
})

t.test('all is well only from the last problem on, and not before the fault has ended', async t => {
  t.equal(accountOf([...election, back, web(faultUs + 900 * ms, 0), web(faultUs + 950 * ms, 1)]).wellUs, faultUs + 950 * ms)
  t.equal(accountOf([], faultUs + 700 * ms).wellUs, faultUs + 700 * ms)
  t.equal(accountOf([], null).wellUs, undefined)
})

t.test('what was wrong before is waited for only by whoever heals', async t => {
  const records = [web(9, 0), ...election, back]
  const lines = ['recovered after 300 ms', 'problems that began before the fault:', '  StatefulSet web: 0 of 1 ready']
  t.strictSame(verdictLines(accountOf(records), []), lines)
  t.equal(accountOf(records, faultUs, { ...kill, deed: 'heal', isHarm: false }).wellUs, undefined)
})

t.test('all is not well before a write through the API succeeds, whatever the store acknowledges', async t => {
  const records = [...election, wrote(faultUs + 9 * ms), back]
  t.equal(accountOf(records, faultUs, kill, rejected).wellUs, undefined)
  const late = accountOf(records, faultUs, kill, { ...rejected, atUs: faultUs + 800 * ms })
  t.strictSame(told(late).slice(2), ['first write after 800 ms', 'recovered after 800 ms'])
})

t.test('lines that cannot apply to a fault are left out', async t => {
  const linesOf = (target: string, isConcerned: boolean): string[] =>
    milestoneLines(accountOf([web(faultUs + 20 * ms, 0)], null, { ...kill, targets: target.split(' ') }, { ...written, isConcerned }))
  t.strictSame(linesOf('a/apiserver', true), ['first write after 9 ms'])
  t.strictSame(linesOf('c/store', true), ['first write after 9 ms'])
  t.strictSame(linesOf('worker-1/kube-proxy', false), [])
  t.strictSame(linesOf('worker-1 a', false), [])
  t.strictSame(linesOf('pod/default/web-0', false), ['noticed after 20 ms'])
})

t.test('a stream that lags gives no verdict on what it has not seen', async t => {
  const aftermath = new Aftermath()
  aftermath.add([...before, kill, message(faultUs + 5_000 * ms, {})])
  t.equal(aftermath.accountOf(kill, faultUs, { isConcerned: false }, faultUs - ms).wellUs, undefined)
})
