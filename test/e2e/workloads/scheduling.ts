import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

/** Defines additional scheduler profiles, which a pod selects with `schedulerName`. */
const schedulerConfiguration = `apiVersion: kubescheduler.config.k8s.io/v1
kind: KubeSchedulerConfiguration
profiles:
- schedulerName: default-scheduler
  plugins: &own { multiPoint: { disabled: [{ name: Luck }] } }
- schedulerName: lucky
- schedulerName: packer
  plugins: *own
  pluginConfig:
  - name: NodeResourcesFit
    args: { scoringStrategy: { type: MostAllocated, resources: [{ name: example.com/seat, weight: 1 }] } }
`

/**
 * Returns the `kabuki up` flags that load the scheduler profiles above and the example plugin from the documentation.
 */
export function schedulerArgs(dataDir: string): readonly string[] {
  const docs = readFileSync(new URL('../../../../docs/reference/scheduling.md', import.meta.url), 'utf8')
  const plugin = /```js\n([\s\S]+?)```/.exec(docs)?.[1] ?? ''
  const files = { 'scheduler.yaml': schedulerConfiguration, 'luck.mjs': plugin }
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dataDir, name), text)
  return ['--scheduler-config', join(dataDir, 'scheduler.yaml'), '--scheduler-plugin', join(dataDir, 'luck.mjs')]
}

const priorityClass = (name: string, value: number) => ({
  apiVersion: 'scheduling.k8s.io/v1',
  kind: 'PriorityClass',
  metadata: { name: `places-${name}` },
  value
})

const podWithSeats = (name: string, priority: string, seats: number, extraSpec: object = {}) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: {
    priorityClassName: `places-${priority}`,
    terminationGracePeriodSeconds: 1,
    containers: [{ name, image: 'pause', resources: { limits: { 'example.com/seat': String(seats) } } }],
    ...extraSpec
  }
})

export const scheduling: WorkloadScenario = {
  name: 'scheduling',
  title: 'the scheduler applies profiles, plugins, scheduling gates and preemption',
  async run(t, { kubectl, apply, cluster, namespace }) {
    const nodeOf = (name: string) => kubectl('get', 'pod', name, '-o', 'jsonpath={.spec.nodeName}')
    const waitForEventSource = (reason: string, name: string) =>
      until(`${name} has a ${reason} event`, () =>
        kubectl(
          'get',
          'events',
          `--field-selector=reason=${reason},involvedObject.name=${name}`,
          '-o',
          'jsonpath={.items[0].reportingComponent}'
        )
      )
    const seats = JSON.stringify({
      status: { capacity: { 'example.com/seat': '4' }, allocatable: { 'example.com/seat': '4' } }
    })
    for (const node of ['worker-1', 'worker-2'])
      await cluster.kubectlOk('patch', 'node', node, '--subresource=status', '-p', seats)
    await apply(priorityClass('low', 10), priorityClass('middle', 20), priorityClass('high', 30))
    const gate = { schedulingGates: [{ name: 'example.com/wait' }] }
    await apply(
      podWithSeats('guarded', 'low', 3, { nodeName: 'worker-1' }),
      podWithSeats('spare', 'middle', 2, { nodeName: 'worker-2' }),
      podWithSeats('gated', 'low', 1, gate)
    )
    const budget = {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'guard' },
      spec: { minAvailable: 1, selector: { matchLabels: { app: 'guarded' } } }
    }
    await apply(budget)
    await kubectl('wait', 'pod/guarded', 'pod/spare', '--for=condition=Ready')

    await apply(podWithSeats('packed', 'low', 1, { schedulerName: 'packer' }))
    await kubectl('wait', 'pod/packed', '--for=condition=Ready')
    t.equal(await nodeOf('packed'), 'worker-1', 'the MostAllocated profile picks the node with the least free capacity')
    t.equal(await waitForEventSource('Scheduled', 'packed'), 'packer')

    await apply(podWithSeats('lucky', 'low', 0, { schedulerName: 'lucky' }))
    const conditionMessageArgs = ['get', 'pod', 'lucky', '-o', 'jsonpath={.status.conditions[0].message}']
    await until('the example plugin rejects every node', async () =>
      /3 node\(s\) had no luck/.test(await kubectl(...conditionMessageArgs))
    )
    await cluster.kubectlOk('label', 'node', 'worker-3', 'luck=once')
    await kubectl('wait', 'pod/lucky', '--for=condition=Ready')
    t.equal(await nodeOf('lucky'), 'worker-3')

    t.match(await kubectl('get', 'pod', 'gated'), 'SchedulingGated')
    await kubectl('patch', 'pod', 'gated', '--type=json', '-p', '[{"op":"remove","path":"/spec/schedulingGates"}]')
    await kubectl('wait', 'pod/gated', '--for=condition=Ready')

    await apply(podWithSeats('vip', 'high', 3))
    await kubectl('wait', 'pod/vip', '--for=condition=Ready')
    t.equal(await nodeOf('vip'), 'worker-2', 'a disruption budget protects the lowest-priority pod from preemption')
    t.equal(await waitForEventSource('Preempted', 'spare'), 'default-scheduler')
    t.match(await kubectl('get', 'pods', '-o', 'name'), 'pod/guarded')
    await cluster.kubectlOk('delete', 'priorityclass', 'places-low', 'places-middle', 'places-high')
    await kubectl('delete', 'pods', '--all', '--wait=false', '-n', namespace)
  }
}
