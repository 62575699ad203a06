// Table rows for pod faults.

import { pods } from '../aims.js'
import type { Row } from '../row.js'
import { becomes, type Subject } from '../subject.js'
import { podsPath } from '../works.js'

const statusOf = async (cluster: Subject, name: string): Promise<any> =>
  (await cluster.request('GET', `${podsPath}/${name}`)).body?.status?.containerStatuses?.[0] ?? {}

/**
 * Builds a check that returns false if the container has the symptom, and true if it is ready. Otherwise it returns
 * undefined, and the row keeps waiting.
 */
const unless = (shows: (status: any) => boolean) => async (cluster: Subject, name: string) => {
  const status = await statusOf(cluster, name)
  return shows(status) ? false : status.ready === true || undefined
}

const backsOff = (exitCode?: number) => (status: any) =>
  status.state?.waiting?.reason === 'CrashLoopBackOff' &&
  (exitCode ?? status.lastState.terminated.exitCode) === status.lastState.terminated.exitCode

/** The pods whose kill has already been observed. */
const seen = new Set<string>()
const wasKilled = async (cluster: Subject, name: string) =>
  unless(({ lastState }) => lastState?.terminated?.exitCode === 137 && !seen.has(name))(cluster, name)

let tag = 0

/** A container only pulls when it starts, so this changes its image. */
async function pulls(cluster: Subject, name: string): Promise<boolean | undefined> {
  const path = `${podsPath}/${name}`
  const image = `nginx:1.${++tag}`
  const containers = (await cluster.request('GET', path)).body?.spec?.containers?.map((one: object) => ({ ...one, image }))
  await cluster.request('PATCH', path, { spec: { containers } })
  let verdict: boolean | undefined
  const hasTried = async (): Promise<boolean> => {
    const { state, image: its = '' } = await statusOf(cluster, name)
    if (state?.running !== undefined && its.endsWith(image)) verdict = true
    if (/^(ErrImagePull|ImagePullBackOff)$/.test(state?.waiting?.reason) && state.waiting.message.includes(`${image}"`)) verdict = false
    return verdict !== undefined
  }
  await becomes(cluster, hasTried, 10_000)
  return verdict
}

/** Advances the clock, because the restart back-off lasts longer than the fault. */
const afterwards = (cluster: Subject) => cluster.advance(10_000)

export const podRows: readonly Row[] = [
  {
    fault: { action: 'kill' },
    aims: [pods],
    isOnce: true,
    isWell: wasKilled,
    afterwards: async (_, names) => names.map(name => seen.add(name))
  },
  { fault: { action: 'kill', forMs: 5_000 }, aims: [pods], isWell: unless(backsOff(137)), afterwards },
  { fault: { action: 'crash', exitCode: 3 }, aims: [pods], isWell: unless(backsOff(3)), afterwards },
  {
    fault: { action: 'fail-probe' },
    aims: [pods],
    isWell: unless(({ ready, started, restartCount }) => started && !ready && restartCount === 0)
  },
  {
    fault: { action: 'fail-probe', probe: 'liveness' },
    isCostly: true,
    aims: [pods],
    isWell: unless(backsOff()),
    forMs: 15_000,
    afterwards
  },
  {
    fault: { action: 'pause' },
    aims: [pods],
    isCostly: true,
    forMs: 15_000,
    mend: 'resume',
    isWell: unless(({ ready, started }) => started && !ready)
  },
  { fault: { action: 'fail-pull' }, aims: [pods], isWell: pulls }
]
