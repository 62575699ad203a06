// Tests how the cores of a machine are shared, on a clock that the test moves.

import t from 'tap'
import { Cpu, CpuTask } from '../../../../lib/runtime/actor/index.js'

function machineWith(cpus: number) {
  const told: unknown[] = []
  const ctx = { self: 'm/a', nowMs: 0, tell: (...message) => void told.push(message) }
  const cpu = new Cpu(ctx, { cpus, neighbours: ['b'] })
  /** Starts the work at once, and returns when each piece ends. */
  function run(...worksMs: number[]): number[] {
    const flows = worksMs.map(workMs => ({ flow: cpu.spend(workMs), atMs: ctx.nowMs, isDone: false }))
    for (;;) {
      const [next] = flows.filter(({ isDone }) => !isDone).sort((a, b) => a.atMs - b.atMs)
      if (next === undefined) return flows.map(({ atMs }) => Math.round(atMs))
      ctx.nowMs = next.atMs
      const { done, value } = next.flow.next()
      if (done) next.isDone = true
      else next.atMs += value.delayMs
    }
  }
  return { ctx, cpu, told, run }
}

t.test('one request uses at most one core', async t => {
  t.strictSame(machineWith(4).run(60), [60])
  t.strictSame(machineWith(1.5).run(60), [60])
  t.strictSame(machineWith(0.5).run(60), [120])
})

t.test('running requests share the cores, so they all end late', async t => {
  t.strictSame(machineWith(1).run(60, 60, 60), [160, 170, 180])
  t.strictSame(machineWith(2).run(60, 60), [60, 60])
  const endMs = Math.max(...machineWith(1.5).run(600, 600, 600))
  t.ok(Math.abs(endMs - 1_200) < 30, `${endMs}`)
})

t.test('the smaller a request is, the less it waits for each large one', async t => {
  t.equal(machineWith(1).run(60, 60, 60, 1.5)[3], 6)
  t.equal(machineWith(1).run(60, 60, 60, 10)[3], 40)
  t.equal(machineWith(1).run(60, 60, 60, 1)[2], 181, 'the large ones lose that time')
})

t.test('tiny work on an idle machine needs no timer and no message, but occupies its core', async t => {
  const { cpu, told } = machineWith(1)
  t.strictSame(cpu.spend(0.5).next(), { done: true, value: true })
  t.equal(cpu.charge(0), 0.5)
  t.strictSame(told, [])
})

t.test('a neighbour keeps what it uses, up to an equal share, until its report expires', async t => {
  for (const [cores, afterMs, tookMs] of [
    [0.2, 0, 10],
    [1, 0, 16],
    [1, 1_000, 8]
  ]) {
    const { ctx, cpu } = machineWith(1)
    cpu.handleReport('m/b', cores)
    ctx.nowMs = afterMs
    t.equal(cpu.charge(8), tookMs)
  }
})

t.test('a busy component reports the cores that it uses', async t => {
  const { run, told } = machineWith(2)
  run(150)
  t.strictSame(told, [['m/b', 'cpuUsed', { cores: 1 }]])
})

t.test('work ends at its deadline', async t => {
  const { ctx, cpu } = machineWith(1)
  const task = Object.assign(new CpuTask(), { deadlineMs: 5 })
  const flow = cpu.spend(60, task)
  flow.next()
  ctx.nowMs = 10
  t.strictSame([flow.next().value, task.remainingMs], [false, 50])
})
