// Compares the writes of kabuki and kube-apiserver on the same three etcd members. Each server uses its own key prefix,
// and they take short turns.
//
// Outside its turn, a server is suspended with SIGSTOP, and it catches up before its next turn. On etcd older than
// 3.4.31 kabuki watches every key, so it would otherwise take CPU time from kube-apiserver during that server's turns.

import { withCluster } from './cluster-process.js'
import { credentialsOf, HttpLoad, type HttpResponse } from './http-load.js'
import { median, type Pair, runAlternating } from './measurement-rounds.js'
import { RealEtcd } from './real-etcd.js'
import { configMap, createNamespace } from './sample-config-maps.js'
import type { Measurement } from './scenario.js'
import { UpstreamControlPlane } from './upstream-control-plane.js'

const turns = 5
/** These turns are not measured, because V8 is still compiling our code. */
const warmUpTurns = 3
const turnMsMax = 60_000

interface Server {
  readonly kubeconfig: string
  cpuMs(): number
  signal(signal: NodeJS.Signals): void
}

interface Contender {
  readonly server: Server
  readonly load: HttpLoad
  /** The API path of this server's config maps. */
  readonly base: string
}

interface WriteLoad {
  readonly name: string
  readonly inFlight: number
  readonly perTurn: number
  sendRequest(contender: Contender, n: number): Promise<HttpResponse>
}

interface TurnResult {
  readonly perSecond: number
  readonly serverUs: number
  readonly etcdUs: number
}

/** The patches and deletes operate on the objects that the first entry creates. */
export const writeLoads: readonly WriteLoad[] = [
  {
    name: 'creates, 32 in flight',
    inFlight: 32,
    perTurn: 400,
    sendRequest: ({ load, base }, n) => load.request('POST', base, configMap(n))
  },
  {
    name: 'merge patches, 32 in flight',
    inFlight: 32,
    perTurn: 400,
    sendRequest: ({ load, base }, n) =>
      load.request('PATCH', `${base}/cm-${n}`, { data: { patched: 'yes' } }, 'application/merge-patch+json')
  },
  {
    name: 'deletes, 32 in flight',
    inFlight: 32,
    perTurn: 400,
    sendRequest: ({ load, base }, n) => load.request('DELETE', `${base}/cm-${n}`)
  },
  {
    name: 'creates, 1 in flight',
    inFlight: 1,
    perTurn: 100,
    sendRequest: ({ load, base }, n) => load.request('POST', base, configMap(n, `single-${n}`))
  }
]

export async function measureWrites(): Promise<Measurement[]> {
  const etcd = await RealEtcd.start()
  if (etcd === undefined) throw new Error('not on the PATH: etcd')
  const etcdServers = etcd.endpoints.map(endpoint => `http://${endpoint}`).join(',')
  let upstream: UpstreamControlPlane | undefined
  try {
    const theirs = await UpstreamControlPlane.start({ etcdServers })
    if (theirs === undefined) throw new Error('not on the PATH: kube-apiserver')
    upstream = theirs
    return await withCluster(['--etcd-servers', etcdServers, '--etcd-prefix', '/kabuki', '--nodes', '0'], ours =>
      compare([ours, theirs], etcd)
    )
  } finally {
    await upstream?.stop()
    await etcd.stop()
  }
}

async function compare(servers: Pair<Server>, etcd: RealEtcd): Promise<Measurement[]> {
  const contenders = await runAlternating(servers, 0, async server => {
    const load = new HttpLoad(credentialsOf(server.kubeconfig))
    return { server, load, base: await createNamespace(load, 'load') }
  })
  const results = writeLoads.map((): Pair<TurnResult>[] => [])
  try {
    for (const server of servers) server.signal('SIGSTOP')
    for (let turn = 0; turn < warmUpTurns + turns; turn++)
      for (const [index, write] of writeLoads.entries()) {
        const pair = await runAlternating(contenders, turn, contender => runTurn(contender, write, turn, etcd))
        if (turn >= warmUpTurns) results[index]?.push(pair)
      }
  } finally {
    for (const { server, load } of contenders) {
      server.signal('SIGCONT')
      load.close()
    }
  }
  return writeLoads.flatMap(({ name }, index) => summarizeTurns(name, results[index] ?? []))
}

async function runTurn(
  contender: Contender,
  { name, inFlight, perTurn, sendRequest }: WriteLoad,
  turn: number,
  etcd: RealEtcd
): Promise<TurnResult> {
  const { server, load, base } = contender
  server.signal('SIGCONT')
  await load.request('GET', `${base}?limit=1`) // A consistent list waits until the server's cache has caught up.
  const [serverMs, etcdMs] = [server.cpuMs(), etcd.cpuMs()]
  const { perSecond, done, failed } = await load.runRequests(
    inFlight,
    turnMsMax,
    n => sendRequest(contender, turn * perTurn + n),
    perTurn
  )
  if (failed > 0 || done < perTurn) throw new Error(`${done - failed} of ${perTurn} succeeded: ${name}`)
  server.signal('SIGSTOP')
  return {
    perSecond,
    serverUs: ((server.cpuMs() - serverMs) / done) * 1e3,
    etcdUs: ((etcd.cpuMs() - etcdMs) / done) * 1e3
  }
}

/**
 * The peer's rate is derived so that the printed ratio equals the median of the per-turn ratios. CPU time uses the
 * mean, because it is counted in coarse clock ticks.
 */
function summarizeTurns(name: string, pairs: readonly Pair<TurnResult>[]): Measurement[] {
  const value = median(pairs.map(([ours]) => ours.perSecond))
  const ratio = median(pairs.map(([ours, theirs]) => ours.perSecond / theirs.perSecond))
  const mean = (side: 0 | 1, field: 'serverUs' | 'etcdUs'): number =>
    pairs.reduce((sum, pair) => sum + pair[side][field], 0) / pairs.length
  const details = { etcdUs: mean(0, 'etcdUs'), peersEtcdUs: mean(1, 'etcdUs') }
  return [
    { name, unit: 'per s', value, peer: value / ratio },
    {
      name: `${name}: processor of the server`,
      unit: 'µs a write',
      value: mean(0, 'serverUs'),
      peer: mean(1, 'serverUs'),
      also: details
    }
  ]
}
