// Tests which actions a fork keeps, what tells two runs apart, and the links that hold both.

import t from 'tap'
import {
  findDivergences,
  findReportedFaults,
  formatLink,
  planWithout,
  readLink
} from '../../../../../lib/tools/dashboard/playground/index.js'

const actionsOf = text => readLink(`deeds=${text}`).deeds

/** Numbers the faults as the injector does. */
function runOf(text, others = {}) {
  const deeds = actionsOf(text)
  const faults = deeds
    .map(({ atUs, deed }, index) => ({ origin: { index }, atUs, recordedUs: atUs, text: deed.action }))
    .filter(({ text: name }) => !['heal', 'resume', 'remove'].includes(name))
    .map((fault, index) => ({ ...fault, id: `${fault.text}-${index + 1}` }))
  return { deeds, faults, ...others }
}
const stepFault = (step, atUs) => ({ origin: { step }, atUs, recordedUs: atUs + 2, text: 'kill', id: `kill-${step}` })

t.test('a fork lacks the fault, and the repairs that would have nothing to end', async t => {
  const rows = [
    ['1:cut:a,2:remove:pods/x', 0, '2:remove:pods/x', 'other actions stay'],
    ['1:cut:a,2:heal:a', 0, '', 'the heal of the only fault goes'],
    ['1:pause:a,2:resume:a,3:heal', 0, '', 'so do resume and heal all'],
    ['1:heal,2:cut:a,3:heal:a', 0, '1:heal', 'an earlier heal stays, so the past is the same'],
    ['1:cut:a,2:cut:b,3:heal:cut-1', 0, '2:cut:b', 'a heal that names the fault goes'],
    ['1:cut:a,2:lose:a,3:heal:a', 0, '2:lose:a,3:heal:a', 'a heal that may end another fault stays'],
    ['1:cut:a,2:cut:b,3:heal:cut-2', 0, '2:cut:b:id=cut-2,3:heal:cut-2', 'a later fault keeps the ID that is healed'],
    ['1:cut:a,2:cut:b,3:heal:cut-1', 1, '1:cut:a,3:heal:cut-1', 'an earlier fault does not change']
  ]
  for (const [text, omitted, expected, title] of rows) {
    const run = runOf(text)
    t.strictSame(planWithout(run, [run.faults[omitted]]), { deeds: actionsOf(expected) }, title)
  }
  const faults = [stepFault(2, 500)]
  t.strictSame(planWithout({ deeds: [], without: [4], faults }, faults), { deeds: [], without: [2, 4] })
})

t.test('two runs diverge at each action or step that only one of them has', async t => {
  const between = (left, right) => findDivergences(left, right).map(({ side, atUs }) => `${side} ${atUs}`)
  t.strictSame(between(runOf('1:cut:a'), runOf('1:cut:a')), [])
  t.strictSame(between(runOf('1:cut:a,5:cut:b'), runOf('1:cut:a,3:kill:c')), ['right 3000', 'left 5000'])
  t.strictSame(between(runOf('1:cut:a,2:cut:b'), runOf('2:cut:b:id=cut-2')), ['left 1000'])
  t.strictSame(between(runOf('2:cut:b'), runOf('2:cut:b:id=cut-2')), [], 'an ID is no difference')
  const faults = [stepFault(1, 100), stepFault(3, 900)]
  t.strictSame(between({ deeds: [], faults }, { deeds: [], without: [3], faults: [faults[0]] }), ['left 900'])
})

t.test('a sentence belongs to the next fault with the ID of its entry', async t => {
  const faults = [stepFault(1, 100), stepFault(3, 900)].map(fault => ({ ...fault, entryId: 'kill-1' }))
  t.strictSame(findReportedFaults(faults, [{ atUs: 900, entry: { type: 'fault', id: 'kill-1' } }]), [faults[1]])
  t.strictSame(findReportedFaults(faults, [{ atUs: 100, entry: { type: 'fault', id: 'cut-2' } }]), [])
})

t.test('a link holds both runs, and its released fields describe the shown one', async t => {
  const links = [
    'seed=7&until=9000&other=2500:cut:worker-2,4000:heal:worker-2&other-until=9500&at=3000',
    'seed=7&deeds=2500:cut:worker-2&until=9000&other=none&other-until=9000&shown=original&at=3000',
    'incident=dead-webhook&without=3&until=34140&other=none&other-without=1,5&other-until=34140&at=7000&view=raft'
  ]
  for (const link of links) t.equal(formatLink(readLink(link)), link)
  t.match(readLink(links[1]), { deeds: actionsOf('2500:cut:worker-2'), other: { deeds: { length: 0 }, isFork: true } })
  const rows = [
    ['other-until=5', /needs a second run/],
    ['other=none&shown=both', /original or fork/],
    ['until=5', /needs a time in at/],
    ['other=9:cut:a,1:cut:b', /not in time order/],
    ['incident=x&without=first', /a step to leave out must be a whole number/],
    ['seed=7&without=1', /does not support "without"/]
  ]
  for (const [link, reason] of rows) t.match(readLink(link), reason)
})
