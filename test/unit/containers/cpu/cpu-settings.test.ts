// Tests how a pod's resources and annotations become the settings of a container's CPU time.

import t from 'tap'
import { cpuSettingsOf, findCallCpuMistake } from '../../../../lib/kubernetes/container-environment/index.js'

const podOf = (annotations, container = {}, spec = {}) => ({
  metadata: { annotations },
  spec: { containers: [{ name: 'app', image: 'nginx', ...container }, { name: 'proxy' }], ...spec }
})
const settingsOf = pod => cpuSettingsOf(pod, pod.spec.containers[0])

t.test('a call costs what the annotation says, or else what its image does', async t => {
  for (const [text, image, callMs] of [
    [undefined, 'nginx', 1],
    [undefined, 'registry.k8s.io/hpa-example', 20],
    [undefined, 'example.com/hpa-example:v2', 20],
    [undefined, 'my-hpa-example', 1],
    ['0.25ms', 'registry.k8s.io/hpa-example', 0.25],
    ['0s', 'nginx', 0],
    ['proxy=3ms', 'nginx', 1],
    ['2ms, app = 500us', 'nginx', 0.5]
  ] as const) {
    const pod = podOf(text && { 'kabuki.dev/call-cpu': text }, { image })
    t.strictSame([settingsOf(pod).callMs, findCallCpuMistake(pod)], [callMs, undefined], `${text} for ${image}`)
  }
})

t.test('a price that is no short duration, or that names no container, is a mistake', async t => {
  for (const text of ['', '5', '5m', '-1ms', 'fast', 'web=5ms', 'app=5ms,', 'app=app=5ms'])
    t.match(findCallCpuMistake(podOf({ 'kabuki.dev/call-cpu': text })), /must be a duration of up to 1m/, text)
})

t.test("a limit is the request of a container without one, and a pod's limit applies too", async t => {
  const resources = { limits: { cpu: '250m' } }
  t.hasStrict(settingsOf(podOf({}, { resources })), { requestCores: 0.25, limitCores: 0.25, steadyCores: 0 })
  t.hasStrict(settingsOf(podOf({}, {}, { resources })), { limitCores: 0.25 })
  t.hasStrict(settingsOf(podOf({ 'kabuki.dev/cpu-usage': '40m' })), { requestCores: 0, steadyCores: 0.04 })
})
