// Tests that the value of a Secret reaches no answer of `kabuki why` and no trace, however its use fails.

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { startCluster } from '../../lib/index.js'
import { seededRandom } from '../../lib/runtime/std/index.js'
import { reservePorts } from '../support/reservations.js'
import { command, runNode } from './cli-cluster-harness.js'

const random = seededRandom(Number(process.env.SEED ?? 1))
const newMark = () => `mark${Math.floor(random() * 2 ** 32).toString(36)}`

const fromSecret = (name: string) => [{ name: 'PW', valueFrom: { secretKeyRef: { name, key: 'PW' } } }]
const printAndFail = { exec: { command: ['sh', '-c', 'echo "$PW"; exit 1'] } }
const sleeps = { command: ['sleep', '1000'] }
const subPath = (subPathExpr: string) => ({
  ...sleeps,
  volumeMounts: [{ name: 'data', mountPath: '/data', subPathExpr }]
})

interface Use {
  readonly container: (secret: string) => object
  /** The reason of the Warning Event that reports the failure. */
  readonly reason: string
  readonly value?: (mark: string) => string
}

const uses: Record<string, Use> = {
  command: { container: () => ({ command: ['redis-server --requirepass $(PW)'] }), reason: 'Failed' },
  args: { container: () => ({ args: ['serve-$(PW)'] }), reason: 'Failed' },
  'only-command': { container: () => ({ command: ['$(PW)'] }), reason: 'Failed' },
  quoted: { container: () => ({ command: ['$(PW)'] }), reason: 'Failed', value: mark => `"\t${mark}\\` },
  long: { container: () => ({ command: ['$(PW)'] }), reason: 'Failed', value: mark => mark + 'x'.repeat(400) },
  'env-from': {
    container: name => ({ command: ['/bin/$(PW)'], env: [], envFrom: [{ secretRef: { name } }] }),
    reason: 'Failed'
  },
  'dependent-variable': {
    container: name => ({ command: ['$(URL)'], env: [...fromSecret(name), { name: 'URL', value: 'db://$(PW)' }] }),
    reason: 'Failed'
  },
  'absolute-path': { container: () => subPath('$(PW)'), reason: 'Failed', value: mark => `/${mark}` },
  'parent-path': { container: () => subPath('logs/$(PW)'), reason: 'Failed', value: mark => `../${mark}` },
  probe: {
    container: () => ({ ...sleeps, livenessProbe: { ...printAndFail, periodSeconds: 1 } }),
    reason: 'Unhealthy'
  },
  'probe-command': {
    container: () => ({ ...sleeps, readinessProbe: { exec: { command: ['$(PW)'] }, periodSeconds: 1 } }),
    reason: 'Unhealthy'
  },
  hook: { container: () => ({ ...sleeps, lifecycle: { postStart: printAndFail } }), reason: 'FailedPostStartHook' },
  'termination-message': {
    container: () => ({ command: ['sh', '-c', 'echo "$PW" >/dev/termination-log; exit 1'] }),
    reason: 'BackOff'
  },
  'log-message': {
    container: () => ({ ...printAndFail.exec, terminationMessagePolicy: 'FallbackToLogsOnError' }),
    reason: 'BackOff'
  },
  volume: {
    container: () => ({
      command: ['sh', '-c', 'cat /secret/PW; exit 1'],
      env: [],
      volumeMounts: [{ name: 'secret', mountPath: '/secret' }],
      terminationMessagePolicy: 'FallbackToLogsOnError'
    }),
    reason: 'BackOff'
  }
}

function objectsOf(name: string, use: Use, mark: string) {
  const metadata = { namespace: 'default', name }
  const container = { name: 'app', image: 'busybox', env: fromSecret(name), ...use.container(name) }
  const volumes = [
    { name: 'data', emptyDir: {} },
    { name: 'secret', secret: { secretName: name } }
  ]
  return [
    { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { PW: use.value?.(mark) ?? mark } },
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: { containers: [container], volumes } }
  ]
}

t.test('no answer, trace or export has the value of a Secret', async t => {
  const cluster = await startCluster({ nodes: 1, pagePort: await reservePorts(1) })
  t.teardown(() => cluster.stop())
  const run = async (...words) => (await runNode([command, ...words, '--data-dir', cluster.dataDir])).stdout
  const marks = new Map<string, string>()
  async function fail(name: string, use: Use) {
    marks.set(name, newMark())
    for (const object of objectsOf(name, use, marks.get(name))) await cluster.client.apply(object)
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'default', name } }
    await cluster.client.until(pod, found => found?.status?.containerStatuses !== undefined)
  }
  async function save(name: string, ...flags: string[]) {
    await run('trace', 'save', join(cluster.dataDir, name), ...flags)
    return readFileSync(join(cluster.dataDir, name), 'utf8')
  }

  // The dashboard starts with the first trace. It reads the objects from before that in another way.
  for (const [name, use] of Object.entries(uses)) await fail(`before-${name}`, use)
  await cluster.advance(15_000)
  const outputs = new Map([['the first trace', await save('first.trace')]])
  const watched = save('watched.trace', '--for', '4s')
  for (const [name, use] of Object.entries(uses)) await fail(`after-${name}`, use)
  await cluster.advance(15_000)
  outputs.set('the watched trace', await watched)
  outputs.set('the last trace', await save('last.trace'))
  outputs.set('the export', await save('spans.json', '--format', 'otlp'))
  for (const name of marks.keys())
    outputs.set(`the answer for ${name}`, JSON.stringify(await cluster.why(`pod/${name}`)))

  const events = await cluster.client.list('v1', 'Event', { namespace: 'default' })
  for (const [name, { reason }] of Object.entries(uses))
    t.ok(
      events.some(event => event.involvedObject.name === `before-${name}` && event.reason === reason),
      `${name} fails`
    )
  t.ok(JSON.stringify(events).includes(marks.get('before-command')), 'the API shows the value, as upstream does')
  t.ok(outputs.get('the answer for before-command').includes('--requirepass $(PW)'), 'the answer quotes the spec')
  t.ok(
    outputs.get('the last trace').includes('Error: (not shown): executable file not found'),
    'the trace keeps the kind of error'
  )

  const leaks = [...outputs].flatMap(([where, text]) =>
    text
      .split('\n')
      .flatMap(line =>
        [...marks]
          .filter(([, mark]) => line.includes(mark) || line.includes(btoa(mark)))
          .map(([name, mark]) => `${where}, ${name}: ${line.slice(0, 150)} ${line.substr(line.indexOf(mark) - 60, 80)}`)
      )
  )
  t.strictSame(leaks, [])
})
