// The `election-time` benchmark compares how long the store and a real etcd have no leader after theirs is killed.
// Both have three members and etcd's default timing. They run at the same time, so that they share the machine's noise.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Ref } from '../lib/runtime/actor/index.js'
import type { StoreMemberProtocol } from '../lib/store/member/index.js'
import { electionTimeoutMsDefault, heartbeatIntervalMsDefault } from '../lib/store/storage/index.js'
import { RealEtcd } from './real-etcd.js'
import type { Measurement, Scenario } from './scenario.js'
import { startMember, startStore, storeMembers } from './start-store-and-load-generator.js'

const electionCount = 100
const settleMs = 2_000 // The time for the killed member to restart and rejoin.
const pollMs = 10
const statusTimeoutMs = 500
const leaderTimeoutMs = 30_000
const tolerance = 0.15
const quantiles = { 'median election': 0.5, '90th percentile of elections': 0.9 }
const memberIndexes = storeMembers.map((_, index) => index)

interface Members {
  isLeader(index: number): Promise<boolean>
  kill(index: number): unknown
  restart(index: number): unknown
}

export const electionTime: Scenario = {
  name: 'election-time',
  description: `from the leader's death until another member leads, in ${electionCount} elections; the peer is etcd`,
  targets: Object.keys(quantiles).flatMap(measurement => [
    { measurement, at: 'least', value: 1 - tolerance, of: 'ratio' } as const,
    { measurement, at: 'most', value: 1 + tolerance, of: 'ratio' } as const
  ]),
  async run() {
    const [oursMs, etcdMs] = await Promise.all([measureStore(), measureEtcd()])
    return Object.entries(quantiles).map(
      ([name, share]): Measurement => ({
        name,
        unit: 'ms',
        value: quantileOf(oursMs, share),
        ...(etcdMs !== undefined && { peer: quantileOf(etcdMs, share) })
      })
    )
  }
}

export const quantileOf = (values: readonly number[], share: number): number =>
  values.toSorted((a, b) => a - b)[Math.ceil(share * values.length) - 1] as number

async function measureStore(): Promise<number[]> {
  const { runtime, inject, stop } = await startStore()
  const addressOf = (index: number) => storeMembers[index] as Ref<StoreMemberProtocol>
  try {
    return await measureElections({
      async isLeader(index) {
        const status = await runtime.call(addressOf(index), statusTimeoutMs, 'status')
        return status.ok && status.value.leader === addressOf(index)
      },
      kill: index => inject({ action: 'kill', targets: [addressOf(index)] }),
      restart: index => startMember(runtime, addressOf(index))
    })
  } finally {
    await stop()
  }
}

/** Returns undefined if etcd is not on the PATH. */
export async function measureEtcd(electionTimeoutMs = electionTimeoutMsDefault): Promise<number[] | undefined> {
  const etcd = await RealEtcd.start(storeMembers.length, [`--election-timeout=${electionTimeoutMs}`])
  if (etcd === undefined) return undefined
  try {
    return await measureElections({
      isLeader: index => isEtcdLeader(etcd.endpoints[index] as string),
      kill: index => etcd.kill(index),
      restart: index => etcd.restart(index)
    })
  } finally {
    await etcd.stop()
  }
}

async function isEtcdLeader(endpoint: string): Promise<boolean> {
  try {
    const request = { method: 'POST', body: '{}', signal: AbortSignal.timeout(statusTimeoutMs) }
    const response = await fetch(`http://${endpoint}/v3/maintenance/status`, request)
    const status = (await response.json()) as { leader?: string; header: { member_id: string } }
    return status.leader === status.header.member_id
  } catch {
    return false // The member is still starting.
  }
}

async function measureElections(members: Members): Promise<number[]> {
  const tookMs: number[] = []
  while (tookMs.length < electionCount) {
    // The random part spreads the kills over the time between two heartbeats.
    await sleep(settleMs + Math.random() * heartbeatIntervalMsDefault)
    const leader = await waitForLeader(members, memberIndexes)
    const survivors = memberIndexes.filter(index => index !== leader)
    const startMs = performance.now()
    await members.kill(leader)
    await waitForLeader(members, survivors)
    tookMs.push(performance.now() - startMs)
    await members.restart(leader)
  }
  return tookMs
}

async function waitForLeader(members: Members, candidates: readonly number[]): Promise<number> {
  const untilMs = performance.now() + leaderTimeoutMs
  while (performance.now() < untilMs) {
    for (const index of candidates) if (await members.isLeader(index)) return index
    await sleep(pollMs)
  }
  throw new Error(`no leader was elected in ${leaderTimeoutMs / 1000} s`)
}
