// The `scenarios` benchmark times `kabuki chaos run` on applications whose images are simulated.
//
// Other people's manifests are not in this repository. Set KABUKI_BOUTIQUE to Online Boutique's
// release/kubernetes-manifests.yaml to include it.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { peakResidentBytes } from './process-usage.js'
import type { Measurement, Scenario } from './scenario.js'

const thisCheckout = fileURLToPath(new URL('../../', import.meta.url))
const sampleEveryMs = 500
const names = {
  one: 'one Deployment',
  findings: 'Online Boutique: findings',
  patches: 'Online Boutique: with patches',
  memory: '100 Deployments: peak memory'
}

export const standardScenarios: Scenario = {
  name: 'scenarios',
  description:
    '`kabuki chaos run` with all scenarios, once each; --long adds 100 Deployments; peer: the checkout of --against',
  targets: [
    { measurement: names.one, at: 'most', value: 20 },
    { measurement: names.findings, at: 'least', value: 3, of: 'ratio' },
    { measurement: names.patches, at: 'least', value: 1, of: 'ratio' },
    { measurement: names.memory, at: 'most', value: 2_000 }
  ],
  async run({ long, against }) {
    const results: Measurement[] = [{ name: names.one, unit: 's', value: (await chaosRun(applicationOf(1))).seconds }]
    if (process.env.KABUKI_BOUTIQUE !== undefined) {
      const text = readFileSync(process.env.KABUKI_BOUTIQUE, 'utf8')
      const findings = await chaosRun(text, ['--no-patches'])
      const shared = {
        unit: 's',
        isCost: true,
        ...(against && { peer: (await chaosRun(text, [], against)).seconds })
      } as const
      results.push(
        { ...shared, name: names.findings, value: findings.seconds },
        { ...shared, name: names.patches, value: (await chaosRun(text)).seconds }
      )
    }
    const large = long ? [await chaosRun(applicationOf(100))] : []
    return [
      ...results,
      ...large.map(({ seconds, megabytes }) => ({
        name: names.memory,
        unit: 'MB',
        value: megabytes,
        also: { seconds }
      }))
    ]
  }
}

/** Each Deployment has one replica, no readiness probe and no preStop hook, so it gets three patches. */
function applicationOf(count: number): string {
  const items = Array.from({ length: count }, (_, index) => {
    const [metadata, labels] = [{ name: `web-${index}` }, { app: `web-${index}` }]
    const template = {
      metadata: { labels },
      spec: { containers: [{ name: 'main', image: 'registry.example/shop:1' }] }
    }
    return [
      { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { selector: { matchLabels: labels }, template } },
      { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 8080 }] } }
    ]
  })
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items: items.flat() })
}

async function chaosRun(manifests: string, flags: readonly string[] = [], checkout = thisCheckout) {
  const [cwd, startedMs] = [mkdtempSync(path.join(tmpdir(), 'kabuki-bench-scenarios-')), performance.now()]
  const args = [path.resolve(checkout, 'dist/bundle/kabuki.js'), 'chaos', 'run', '-', ...flags]
  const child = spawn(process.execPath, args, { cwd, stdio: ['pipe', 'inherit', 'inherit'] })
  let bytes = 0
  const timer = setInterval(() => {
    bytes = peakResidentBytes(child.pid as number) || bytes
  }, sampleEveryMs)
  child.stdin.end(manifests)
  const [code] = await once(child, 'exit')
  clearInterval(timer)
  rmSync(cwd, { recursive: true })
  if (code !== 1) throw new Error(`the run in ${checkout} should have findings, but it exited with ${code}`)
  return { seconds: (performance.now() - startedMs) / 1_000, megabytes: bytes / 1e6 }
}
