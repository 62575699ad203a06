// The kube-apiserver that envtest starts: a control plane in this process, with the caller's ports and certificates.
// Its data is stored in the directory of the etcd that it points at, so it survives a restart against the same etcd.

import { get } from 'node:http'
import * as path from 'node:path'
import { Cluster, type ClusterOptions } from '../../lib/hosts/threads/index.js'
import { printVersionHints } from '../kubernetes-version-hints.js'
import { write, writeError } from '../output.js'
import { readApiserverSettings } from '../settings/apiserver-security-settings.js'
import { readTokenFile } from '../settings/token-file.js'
import { apiserverFlagKinds, clusterOptionsOf, readFeatureGates } from './apiserver-flags.js'
import { exitOnSignal, exitWithParent } from './exit-with-parent.js'
import { formatUsage, lastValue, listValues, type ParsedFlags, parseFlags } from './flags.js'
import { offerClock, testClockSocket } from './share-clock-with-go-test.js'

const dataDirPath = '/kabuki/data-dir'
const etcdTimeoutMs = 5_000

async function main(args: readonly string[]): Promise<void> {
  const flags = parseFlags(apiserverFlagKinds, args)
  if (lastValue(flags, 'help') === 'true') return write(formatUsage('kube-apiserver', apiserverFlagKinds))
  exitWithParent()
  exitOnSignal()
  const log = (text: string): void => writeError(`kube-apiserver (kabuki): ${text}\n`)
  // Read the settings first, so that a bad flag is reported before a missing file.
  const settings = await readApiserverSettings(Object.fromEntries(flags.values))
  const needsClock = lastValue(flags, 'clock') === 'true'
  const clockSocket = testClockSocket(needsClock)
  const options = clusterOptionsOf(flags, process.env)
  const listedTokens = readTokenFile(lastValue(flags, 'token-auth-file'))
  const { ignored } = flags
  if (ignored.length > 0) log(`ignoring flags that have no effect: ${ignored.map(name => `--${name}`).join(', ')}`)
  const gates = readFeatureGates(flags, log)
  const cluster = await Cluster.start({
    timing: 'quick',
    ...options,
    ...gates,
    ...(await resolveStore(flags)),
    listedTokens,
    keepsHistory: clockSocket !== undefined,
    settings: { ...settings, isPlain: options.controllerManagers === 0 }
  })
  if (clockSocket !== undefined)
    await offerClock(cluster, clockSocket).catch(error => (needsClock ? Promise.reject(error) : log(error.message)))
  printVersionHints(cluster, log)
  await cluster.ready(log)
  log(`serving at ${cluster.apiUrl}`)
  await cluster.ended
}

/**
 * With kabuki's etcd stand-in, the cluster stores its data in the stand-in's data directory. With a real etcd, the
 * cluster uses that etcd as its store.
 */
async function resolveStore(
  flags: ParsedFlags
): Promise<Pick<ClusterOptions, 'dataDir' | 'skipsSyncs' | 'etcd' | 'isUnrecorded'>> {
  const servers = listValues(flags, 'etcd-servers')
  const [first] = servers
  if (first === undefined) throw new Error('--etcd-servers is required')
  const standIn = await new Promise<{ dataDir: string; skipsSyncs: boolean } | undefined>((resolve, reject) => {
    const request = get(`${first}${dataDirPath}`, { timeout: etcdTimeoutMs, agent: false }, response => {
      let text = ''
      response.setEncoding('utf8').on('data', chunk => (text += chunk))
      response.on('end', () => resolve(response.statusCode === 200 ? JSON.parse(text) : undefined))
    })
    request.on('timeout', () => request.destroy(new Error('it did not respond')))
    request.on('error', error => reject(new Error(`cannot reach etcd at ${first}: ${error.message}`)))
  })
  if (standIn !== undefined) return { dataDir: path.join(standIn.dataDir, 'kabuki'), skipsSyncs: standIn.skipsSyncs }
  return { etcd: { servers, prefix: lastValue(flags, 'etcd-prefix') ?? '/registry' }, isUnrecorded: true }
}

export const run = (args: readonly string[]): Promise<never> =>
  main(args).then(
    () => process.exit(),
    error => {
      writeError(`kube-apiserver (kabuki): ${error instanceof Error ? error.message : error}\n`)
      process.exit(1)
    }
  )
