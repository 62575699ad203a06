// Table rows for pod faults.

import { type ClusterUnderTest, eventually } from '../cluster-under-test.js'
import { podsPath } from '../health-checks.js'
import type { FaultRow } from '../row-runner.js'
import { pods } from '../target-cases.js'

const statusOf = async (cluster: ClusterUnderTest, name: string): Promise<any> =>
  (await cluster.request('GET', `${podsPath}/${name}`)).body?.status?.containerStatuses?.[0] ?? {}

/**
 * Builds a check that returns false if the container has the symptom, and true if it is ready. Otherwise it returns
 * undefined, and the row keeps waiting.
 */
const healthyUnless = (hasSymptom: (status: any) => boolean) => async (cluster: ClusterUnderTest, name: string) => {
  const status = await statusOf(cluster, name)
  return hasSymptom(status) ? false : status.ready === true || undefined
}

const backsOff = (exitCode?: number) => (status: any) =>
  status.state?.waiting?.reason === 'CrashLoopBackOff' &&
  (exitCode ?? status.lastState.terminated.exitCode) === status.lastState.terminated.exitCode

/** The pods whose kill has already been observed. */
const observedKills = new Set<string>()
const wasKilled = async (cluster: ClusterUnderTest, name: string) =>
  healthyUnless(({ lastState }) => lastState?.terminated?.exitCode === 137 && !observedKills.has(name))(cluster, name)

let tag = 0

/** A container only pulls when it starts, so this changes its image. */
async function canPull(cluster: ClusterUnderTest, name: string): Promise<boolean | undefined> {
  const path = `${podsPath}/${name}`
  const image = `nginx:1.${++tag}`
  const containers = (await cluster.request('GET', path)).body?.spec?.containers?.map((container: object) => ({
    ...container,
    image
  }))
  await cluster.request('PATCH', path, { spec: { containers } })
  let verdict: boolean | undefined
  const hasTried = async (): Promise<boolean> => {
    const { state, image: currentImage = '' } = await statusOf(cluster, name)
    if (state?.running !== undefined && currentImage.endsWith(image)) verdict = true
    if (/^(ErrImagePull|ImagePullBackOff)$/.test(state?.waiting?.reason) && state.waiting.message.includes(`${image}"`))
      verdict = false
    return verdict !== undefined
  }
  await eventually(cluster, hasTried, 10_000)
  return verdict
}

/** Advances the clock, because the restart back-off lasts longer than the fault. */
const skipBackOff = (cluster: ClusterUnderTest) => cluster.advance(10_000)

export const podRows: readonly FaultRow[] = [
  {
    fault: { action: 'kill' },
    targetCases: [pods],
    isOnce: true,
    isHealthy: wasKilled,
    recover: async (_, names) => names.map(name => observedKills.add(name))
  },
  {
    fault: { action: 'kill', forMs: 5_000 },
    targetCases: [pods],
    isHealthy: healthyUnless(backsOff(137)),
    recover: skipBackOff
  },
  {
    fault: { action: 'crash', exitCode: 3 },
    targetCases: [pods],
    isHealthy: healthyUnless(backsOff(3)),
    recover: skipBackOff
  },
  {
    fault: { action: 'fail-probe' },
    targetCases: [pods],
    isHealthy: healthyUnless(({ ready, started, restartCount }) => started && !ready && restartCount === 0)
  },
  {
    fault: { action: 'fail-probe', probe: 'liveness' },
    isCostly: true,
    targetCases: [pods],
    isHealthy: healthyUnless(backsOff()),
    forMs: 15_000,
    recover: skipBackOff
  },
  {
    fault: { action: 'pause' },
    targetCases: [pods],
    isCostly: true,
    forMs: 15_000,
    healAction: 'resume',
    isHealthy: healthyUnless(({ ready, started }) => started && !ready)
  },
  { fault: { action: 'fail-pull' }, targetCases: [pods], isHealthy: canPull }
]
