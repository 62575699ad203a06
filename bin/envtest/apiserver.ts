// The kube-apiserver that envtest starts: a control plane in this process, with the caller's ports and certificates.
// Its data is stored in the directory of the etcd that it points at, so it survives a restart against the same etcd.

import { get } from 'node:http'
import * as path from 'node:path'
import { Cluster, type ClusterOptions } from '../../lib/cluster/index.js'
import { write, writeError } from '../output.js'
import { settingsOf } from '../settings/settings.js'
import { tokensOf } from '../settings/token-file.js'
import { sayVersionHints } from '../version-hints.js'
import { apiserverForms, clusterOptionsOf, gateChoiceOf } from './apiserver-flags.js'
import { offerClock, testClockSocket } from './clock.js'
import { type Flags, last, listed, parseFlags, usage } from './flags.js'
import { endWhenTold, endWithParent } from './parent.js'

const dataDirPath = '/kabuki/data-dir'
const etcdTimeoutMs = 5_000

async function main(words: readonly string[]): Promise<void> {
  const flags = parseFlags(apiserverForms, words)
  if (last(flags, 'help') === 'true') return write(usage('kube-apiserver', apiserverForms))
  endWithParent()
  endWhenTold()
  const say = (text: string): void => writeError(`kube-apiserver (kabuki): ${text}\n`)
  // Read the settings first, so that a bad flag is reported before a missing file.
  const settings = await settingsOf(Object.fromEntries(flags.values))
  const needsClock = last(flags, 'clock') === 'true'
  const clockSocket = testClockSocket(needsClock)
  const options = clusterOptionsOf(flags, process.env)
  const listedTokens = await tokensOf(last(flags, 'token-auth-file'))
  const { idle } = flags
  if (idle.length > 0) say(`ignoring flags that have no effect: ${idle.map(name => `--${name}`).join(', ')}`)
  const gates = gateChoiceOf(flags, say)
  const cluster = await Cluster.start({
    ...options,
    ...gates,
    ...(await storeOf(flags)),
    listedTokens,
    keepsHistory: clockSocket !== undefined,
    settings: { ...settings, isPlain: options.controllerManagers === 0 }
  })
  if (clockSocket !== undefined)
    await offerClock(cluster, clockSocket).catch(error => (needsClock ? Promise.reject(error) : say(error.message)))
  sayVersionHints(cluster, say)
  await cluster.ready(say)
  say(`serving at ${cluster.apiUrl}`)
  await cluster.ended
}

/** With kabuki's etcd stand-in, the data is stored in files. A real etcd stores it itself. */
async function storeOf(flags: Flags): Promise<Pick<ClusterOptions, 'dataDir' | 'etcd' | 'isUnrecorded'>> {
  const servers = listed(flags, 'etcd-servers')
  const [first] = servers
  if (first === undefined) throw new Error('--etcd-servers is required')
  const dataDir = await new Promise<string | undefined>((resolve, reject) => {
    const request = get(`${first}${dataDirPath}`, { timeout: etcdTimeoutMs }, response => {
      let text = ''
      response.setEncoding('utf8').on('data', piece => (text += piece))
      response.on('end', () => resolve(response.statusCode === 200 ? (JSON.parse(text) as { dataDir: string }).dataDir : undefined))
    })
    request.on('timeout', () => request.destroy(new Error('it did not respond')))
    request.on('error', error => reject(new Error(`cannot reach etcd at ${first}: ${error.message}`)))
  })
  if (dataDir !== undefined) return { dataDir: path.join(dataDir, 'kabuki') }
  return { etcd: { servers, prefix: last(flags, 'etcd-prefix') ?? '/registry' }, isUnrecorded: true }
}

export const run = (words: readonly string[]): Promise<never> =>
  main(words).then(
    () => process.exit(),
    error => {
      writeError(`kube-apiserver (kabuki): ${error instanceof Error ? error.message : error}\n`)
      process.exit(1)
    }
  )
