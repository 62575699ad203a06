// Tests the playground's speed while a leader is replaced.

import t from 'tap'
import { SpeedController } from '../../../../../lib/tools/dashboard/playground/speed-controller.js'

const leads = (address: string) => (controller, atUs) =>
  controller.handleRecord({ what: 'note', atUs, address, event: 'started leading', fields: {} })
const kill = (address: string) => (controller, atUs) =>
  controller.handleAction(atUs, { action: 'kill', targets: [address] })
const choose = (speed: number) => controller => controller.setUserSpeed(speed)
const wait = () => {}

t.test('slow motion changes to real time until a dead leader’s Lease has a new holder', async t => {
  const cases = [
    [
      [kill('a/scheduler'), wait, leads('b/scheduler')],
      [1, 1, 0.05]
    ],
    [
      [kill('a/scheduler'), kill('a/controller-manager'), leads('b/scheduler'), leads('b/controller-manager')],
      [1, 1, 1, 0.05]
    ],
    [
      [kill('a/scheduler'), wait, wait, wait, wait],
      [1, 1, 1, 1, 0.05]
    ],
    [[kill('b/scheduler')], [0.05]],
    [
      [choose(10), kill('a/scheduler'), leads('b/scheduler')],
      [10, 10, 10]
    ],
    [
      [kill('a/scheduler'), choose(10), leads('b/scheduler')],
      [1, 10, 10]
    ]
  ]
  for (const [steps, expected] of cases) {
    const controller = new SpeedController(false)
    for (const step of [choose(0.05), leads('a/scheduler'), leads('a/controller-manager')]) step(controller, 0)
    const speeds = steps.map((step, index) => {
      const atUs = index * 5_000_000
      step(controller, atUs)
      controller.advanceTo(atUs)
      return controller.speed
    })
    t.strictSame(speeds, expected)
  }
})

t.test('slow motion hurries through the timeout of a killed store leader, and slows down for the election', async t => {
  const controller = new SpeedController(false)
  controller.setUserSpeed(0.05)
  controller.handleRecord({ what: 'note', atUs: 0, address: 'a/store', event: 'became leader', fields: { term: 1 } })
  kill('a/store')(controller, 0)
  controller.advanceTo(1_900_000)
  t.equal(controller.speed, 0.5)
  controller.handleRecord({ what: 'actor', atUs: 1_900_000, state: 'running', facts: { leader: '', term: 1 } })
  t.equal(controller.speed, 0.5, 'a pre-vote may be ignored')
  controller.handleRecord({ what: 'actor', atUs: 1_900_000, state: 'running', facts: { leader: '', term: 2 } })
  t.equal(controller.speed, 0.002)
})
