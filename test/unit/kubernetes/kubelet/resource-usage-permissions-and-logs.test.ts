// Tests container resource usage, the permissions that requests to the kubelet need, and the node's log listing.

import t from 'tap'
import type { Pod } from '../../../../lib/kubernetes/kinds/index.js'
import { type ObservedUsage, UsageMeter } from '../../../../lib/kubernetes/kubelet/index.js'
import { usageOf } from '../../../../lib/kubernetes/kubelet/node/container-resource-usage.js'
import { subresourcesOf } from '../../../../lib/kubernetes/kubelet/server/auth.js'
import { listDirectory, logFiles } from '../../../../lib/kubernetes/kubelet/server/node-logs.js'

const podWith = (annotations: Record<string, string>, requests?: Record<string, string>): Pod =>
  ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'default', uid: 'u1', annotations },
    spec: { containers: [{ name: 'app', ...(requests && { resources: { requests } }) }, { name: 'proxy' }] }
  }) as unknown as Pod
const noWork: ObservedUsage = { cpuCores: 0, memoryBytes: 0 }

t.test(
  "a container's reported resource usage comes from annotations, or from its work, but is at least a fraction of its requests",
  async t => {
    const cpu = (pod: Pod, container = 0, work = noWork): number =>
      usageOf(pod, pod.spec.containers[container] as never, work).cpuCores
    t.equal(cpu(podWith({ 'kabuki.dev/cpu-usage': '250m' })), 0.25)
    t.equal(
      cpu(podWith({ 'kabuki.dev/cpu-usage': '250m, proxy=10m' }), 1),
      0.01,
      'an annotation can set usage per container'
    )
    t.equal(
      usageOf(podWith({ 'kabuki.dev/memory-usage': 'app=64Mi' }), { name: 'app' } as never, noWork).memoryBytes,
      64 << 20
    )
    const baseline = cpu(podWith({}, { cpu: '1' }))
    t.ok(baseline >= 0.1 && baseline <= 0.3, 'the baseline is a fraction of the request')
    t.equal(cpu(podWith({}, { cpu: '1' })), baseline, 'the baseline is constant')
    const withCalls = (pod, cores: number, limit?: string): number => {
      const container = { ...pod.spec.containers[0], resources: { requests: { cpu: '1' }, limits: { cpu: limit } } }
      return usageOf(pod, container, noWork, { cores, seconds: 0, steadyShare: 1 }).cpuCores
    }
    const annotated = podWith({ 'kabuki.dev/cpu-usage': '250m' })
    t.equal(withCalls(podWith({}), 0.05), baseline, 'a little work hides in the baseline')
    t.equal(withCalls(podWith({}), 2), 2, 'the baseline does not add to more work')
    t.equal(withCalls(annotated, 0.5), 0.75, 'calls add to an annotation')
    t.equal(withCalls(annotated, 2, '1'), 1, 'the limit caps the sum')
    t.equal(withCalls(annotated, 2, '100m'), 0.25, 'it does not cap the annotation')
    t.equal(
      cpu(podWith({}, { cpu: '1' }), 0, { cpuCores: 2, memoryBytes: 0, isWhole: true }),
      2,
      'a complete measurement replaces the baseline'
    )
    t.equal(cpu(podWith({ 'kabuki.dev/cpu-usage': 'much' })) < 0.02, true, 'an invalid annotation is ignored')

    const meter = new UsageMeter()
    const view = (name: string) =>
      name === 'app' ? ({ run: { id: 'r1', phase: 'running', startedAtMs: 0 } } as never) : undefined
    const sample = (atMs: number) =>
      meter.sample([{ pod: podWith({ 'kabuki.dev/cpu-usage': '500m' }), view }], { programs: new Map() }, atMs)
    t.equal(sample(10_000).pods[0]?.containers[0]?.cpuSeconds, 5)
    t.equal(sample(14_000).pods[0]?.containers[0]?.cpuSeconds, 7, 'CPU time accumulates')
  }
)

t.test('each kubelet path requires permission on the matching node subresource', async t => {
  const rows: [path: string, one: string][] = [
    ['/metrics/cadvisor', 'metrics'],
    ['/stats/summary', 'stats'],
    ['/pods', 'pods proxy'],
    ['/configz', 'configz proxy'],
    ['/checkpoint/a/b/c', 'checkpoint'],
    ['/logs/', 'log'],
    ['/healthz', 'healthz proxy'],
    ['/exec/a/b/c', 'proxy'],
    ['/containerLogs/a/b/c', 'proxy']
  ]
  for (const [path, needed] of rows) t.equal(subresourcesOf(path).join(' '), needed, path)
})

t.test("container logs are listed as files under the node's /var/log", async t => {
  // As in `PodWorker`, `view` is a method that depends on `this`.
  const worker = {
    pod: podWith({}),
    app: { run: { id: 'kabuki://b2', attempt: 1 }, previousRun: { id: 'kabuki://a1', attempt: 0 } } as never,
    view(name: string) {
      return name === 'app' ? this.app : undefined
    }
  }
  const files = logFiles([worker])
  t.strictSame(Object.fromEntries(files), {
    'pods/default_web_u1/app/0.log': 'kabuki://a1',
    'containers/web_default_app-a1.log': 'kabuki://a1',
    'pods/default_web_u1/app/1.log': 'kabuki://b2',
    'containers/web_default_app-b2.log': 'kabuki://b2'
  })
  t.strictSame(listDirectory(files, ''), ['containers/', 'pods/'])
  t.strictSame(listDirectory(files, 'pods/'), ['default_web_u1/'])
  t.strictSame(listDirectory(files, 'pods/default_web_u1/app/'), ['0.log', '1.log'])
  t.strictSame(listDirectory(new Map(), 'pods/'), [], 'the pods directory is empty when no pod runs')
  t.equal(listDirectory(files, 'journal/'), undefined)
})
