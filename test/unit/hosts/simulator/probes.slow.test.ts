// Tests what probes see in the simulator, and that they report what they cannot see.

import t from 'tap'
import { runInSimulator } from '../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { formatJunitReport, readExperiment } from '../../../../lib/tools/chaos/experiment/index.js'
import { skipUnlessLong } from '../../../support/long.js'
import {
  faultSteps,
  halfSucceed,
  manifestsOf,
  mostSucceed,
  problemsOf,
  scenarios,
  webProbe
} from '../../tools/chaos/probe/scenarios.js'

function runExperiment(
  probes: readonly object[],
  steps: readonly object[],
  cluster = {},
  container = {},
  sidecars: object[] = []
) {
  const text = JSON.stringify({
    cluster: { nodes: 2, stores: 1, ...cluster },
    manifests: manifestsOf({ image: 'nginx', ...container }, sidecars),
    probes,
    steps
  })
  return runInSimulator(
    readExperiment('x.yaml', text, () => ''),
    { seed: 1 }
  )
}

for (const { title, probes, steps, warnings } of scenarios)
  t.test(title, { skip: !/dead node|rollout/.test(title) && skipUnlessLong }, async t => {
    const report = await runExperiment(probes, steps)
    t.strictSame(problemsOf(report), [])
    if (title.includes('preStop')) t.not(report.probes[0].share, 1)
    else if (warnings !== undefined) t.match(report.warnings.join(), warnings)
  })

t.test('the userspace proxy mode retries a failed call on another endpoint', async t => {
  const report = await runExperiment([webProbe], faultSteps('kill', 'worker-1', { stayDown: true }), {
    proxyMode: 'userspace'
  })
  t.hasStrict(report.probes[0], { share: 1, nodes: ['worker-1', 'worker-2'] })
})

t.test('a node that cannot reach the API keeps calling an endpoint that was removed', async t => {
  const probes = [
    { ...webProbe, node: 'worker-1', ...halfSucceed },
    { ...webProbe, node: 'worker-2', ...mostSucceed }
  ]
  const onlyFirst = {
    spec: {
      template: { spec: { nodeSelector: { 'kubernetes.io/hostname': 'worker-1' } } },
      updateStrategy: { type: 'OnDelete' }
    }
  }
  const steps = [
    { wait: '2s' }, // The syncs of kube-proxy are a second apart, so it may not have both endpoints yet.
    { fault: { action: 'partition', targets: ['worker-1', 'control-0'] } },
    { patch: 'daemonset/web', with: onlyFirst },
    { wait: '8s' }
  ]
  t.strictSame(problemsOf(await runExperiment(probes, steps)), [])
})

t.test('a probe warns that the pods of a rollout listened at once', { skip: skipUnlessLong }, async t => {
  const steps = [
    { patch: 'daemonset/web', with: { spec: { template: { metadata: { labels: { version: 'two' } } } } } },
    { wait: '5s' }
  ]
  t.match((await runExperiment([webProbe], steps)).warnings.join(), /listen at once/)
})

t.test('a probe option that the simulator does not support gives an error', async t => {
  const steps = [{ wait: '100ms' }]
  t.match(
    (await runExperiment([{ call: 'pod/web-*', command: 'true' }], steps)).errors[0],
    /probes\[0\].call: simulated containers run no command/
  )
  t.match(
    (await runExperiment([{ ...webProbe, body: 'hello' }], steps)).errors[0],
    /probes\[0\].body: simulated containers run no server/
  )
})

t.test('a probe that makes only one call ends with an error, and warns about the fault it missed', async t => {
  const steps = [{ fault: { action: 'partition', targets: ['worker-1'], for: '1s' } }, { wait: '1s' }]
  const report = await runExperiment([{ ...webProbe, ...mostSucceed, every: '10s' }], steps)
  t.match(report, { result: 'error', errors: [/before its second call/] })
  t.match(
    formatJunitReport(report),
    /<system-out>warning: .*no call was made during `partition worker-1.*\n *<\/testsuite>/
  )
})

const keepDown = (target: string) => ({ fault: { action: 'kill', targets: [target], stayDown: true } })

t.test('killing the kubelet of a dead node does not revive its pods', async t => {
  const steps = [keepDown('worker-2'), ...faultSteps('kill', 'worker-*/kubelet', { for: '30s' })]
  t.strictSame(problemsOf(await runExperiment([{ ...webProbe, ...halfSucceed }], steps)), [])
})

t.test('pods on a slow node keep serving without their kubelet', async t => {
  const steps = [keepDown('worker-2/kubelet'), ...faultSteps('slow', 'worker-2', { by: '5ms' })]
  t.strictSame(problemsOf(await runExperiment([{ ...webProbe, ...mostSucceed }], steps)), [])
})

t.test('a paused sidecar does not stop the server', async t => {
  const steps = faultSteps('pause', 'pod/web-*', { container: 'sidecar' })
  const report = await runExperiment([{ ...webProbe, ...mostSucceed }], steps, {}, { ports: [{ containerPort: 80 }] }, [
    { name: 'sidecar', image: 'redis' }
  ])
  t.strictSame(problemsOf(report), [])
})
