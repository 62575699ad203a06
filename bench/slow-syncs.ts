// Measures sequential writes to a temporary cluster on a disk that syncs as slowly as a Mac's. It needs root.

import { execFileSync } from 'node:child_process'
import * as path from 'node:path'
import { type Measurement, measureInRounds, type Scenario } from './scenario.js'

const name = '500 writes in sequence, with syncs of 18 ms'
const imitation = path.resolve('test/platforms/macos/as-macos')
const script = `
  const cluster = await (await import(process.argv[1])).startCluster()
  const startedMs = performance.now()
  for (let i = 0; i < 500; i++) await cluster.client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'map-' + i } })
  console.log(500_000 / (performance.now() - startedMs))
  await cluster.stop()`

async function measure(checkout: string, syncMs: number): Promise<Measurement[]> {
  const command = ['node', '--input-type=module', '-e', script, path.resolve(checkout, 'dist/bundle/index.js')]
  const env = { ...process.env, MACOS_SYNC_MS: String(syncMs) }
  return [{ name, unit: 'writes/s', value: Number(execFileSync(imitation, command, { env, encoding: 'utf8' })) }]
}

export const slowSyncs: Scenario = {
  name: 'slow-syncs',
  description: 'startCluster in the macOS imitation; the peer has no delay, or is the checkout given by --against',
  targets: [{ measurement: name, at: 'least', value: 0.8, of: 'ratio' }],
  run: ({ against }) =>
    measureInRounds(
      3,
      () => measure('.', 18),
      () => (against === undefined ? measure('.', 0) : measure(against, 18))
    )
}
