// Tests playback, which provides one displayed time for the whole dashboard. The test drives the animation frames, and
// each advances time by a tenth of a second.

import t from 'tap'
import { DashboardState } from '../../../../lib/tools/dashboard/web/dashboard-state.js'
import { afterFile } from '../../../support/after-file.js'

const second = 1_000_000
const frames = new Map()
let frameLast = 0
let nowMs = performance.now()
Object.assign(globalThis, {
  requestAnimationFrame: frame => frames.set(++frameLast, frame) && frameLast,
  cancelAnimationFrame: id => frames.delete(id)
})
afterFile(() => {
  for (const name of ['requestAnimationFrame', 'cancelAnimationFrame']) Reflect.deleteProperty(globalThis, name)
})

function runFrames(count = 1) {
  for (; count > 0; count--) {
    // This exceeds the maximum step per frame, so every frame advances by exactly that maximum.
    nowMs = Math.max(nowMs, performance.now()) + 10_000
    const due = [...frames.values()]
    frames.clear()
    for (const frame of due) frame(nowMs)
  }
}

const action = atUs => ({ what: 'deed', atUs, deed: 'kill', text: `deed at ${atUs}`, targets: [], isHarm: true })

function open(source) {
  const calls = []
  const timeControl = { setSpeed: speed => calls.push(speed), continueFrom: us => calls.push(`from ${us}`) }
  const fullSource = { kind: 'file', title: '', ...source, ...(source.kind === 'playground' ? { timeControl } : {}) }
  const listeners = []
  const play = new DashboardState({
    ...fullSource,
    start: listener => void listeners.push(listener),
    perform: async ({ targets }) => ({ text: `${calls.push(targets[0])} done` })
  })
  play.start()
  const [listener] = listeners
  listener.records([action(second), action(2 * second)])
  runFrames()
  return { play, listener, done: calls }
}

t.test('a trace file opens at its end, and plays from the beginning when a speed is set', async t => {
  const { play, listener } = open({})
  listener.ended('')
  runFrames()
  t.strictSame([play.displayedUs.value, play.speed.value], [2 * second, 0])
  play.setSpeed(10)
  t.equal(play.displayedUs.value, 0)
  runFrames()
  t.equal(play.displayedUs.value, second)
  runFrames()
  t.strictSame([play.displayedUs.value, play.playheadUs.value, play.speed.value], [2 * second, undefined, 0])
})

t.test('live playback can slow down, step back and catch up, but cannot outrun the cluster', async t => {
  const { play, listener } = open({ kind: 'live' })
  play.setSpeed(10)
  t.equal(play.speed.value, 1, 'playback cannot be faster than a live cluster')
  play.setSpeed(0.25)
  runFrames(3)
  t.equal(play.displayedUs.value, 2 * second, 'playback does not advance past the latest record')
  listener.records([action(9 * second)])
  runFrames(2)
  t.equal(play.displayedUs.value, 2 * second + 50_000)
  play.step(-1)
  t.strictSame([play.displayedUs.value, play.speed.value], [2 * second, 0])
  play.follow()
  t.strictSame([play.displayedUs.value, play.speed.value], [9 * second, 1])
})

t.test('viewing an earlier time pauses the playground, and performing an action there rewinds the run', async t => {
  const { play, listener, done: calls } = open({ kind: 'playground' })
  play.setSpeed(0.05)
  play.seekTo(second)
  t.strictSame(calls.splice(0), [0.05, 0])
  await play.perform({ action: 'kill', targets: ['a'] })
  t.strictSame(calls.splice(0), [0.05, `from ${second}`, 'a'])
  listener.rewound(second)
  runFrames()
  t.strictSame([play.displayedUs.value, play.playheadUs.value, play.speed.value], [second, undefined, 0.05])
  t.strictSame(
    play.sentences().map(({ text }) => text),
    [`Deed at ${second}`]
  )
  t.match(play.notice.value, { text: /done/, isError: false })
})

t.test('an action in the past keeps the future in a second run, and the views can switch between both', async t => {
  const runs = { shown: { nowUs: 2 * second, hasActionsAfter: () => false }, keepOriginal() {}, switchRuns() {} }
  const { play, listener } = open({ kind: 'playground', runs })
  const shown = () => [play.displayedUs.value, play.history.untilUs, play.sentences().map(({ atUs }) => atUs)]
  await play.perform({ action: 'kill', targets: ['a'] })
  t.equal(play.forks.otherHistory.value, undefined, 'an action in the present does not fork')
  play.seekTo(second)
  await play.perform({ action: 'kill', targets: ['a'] })
  listener.rewound(second)
  listener.records([action(1.5 * second)])
  listener.otherAdvanced([action(3 * second)], 4 * second)
  play.forks.switchRuns(2 * second)
  t.strictSame(shown(), [2 * second, 4 * second, [second, 2 * second, 3 * second]])
  play.forks.switchRuns(2 * second)
  t.strictSame(shown(), [1.5 * second, 1.5 * second, [second, 1.5 * second]])
})

t.test('the displayed span shrinks in slow motion and grows to fit a selected interval', async t => {
  const { play } = open({ kind: 'playground' })
  play.setSpeed(0.001)
  t.equal(play.spanUs.value, 8000)
  play.seekTo(second, second - 40_000)
  t.equal(play.spanUs.value, 50_000)
  play.spanUs.value = 123_456
  play.setSpeed(1)
  t.equal(play.spanUs.value, 123_456, 'a span that the user chose is kept')
})
