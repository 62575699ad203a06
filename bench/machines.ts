// The `machines` benchmark covers clusters that span several machines. It measures the time to join and to fail over,
// writes on a real etcd, and the cost of a node.
//
// A part whose prerequisites are missing prints them and is skipped. `KABUKI_BENCH_PARTS=writes,join` runs only the
// named parts.

import { spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import * as os from 'node:os'
import * as path from 'node:path'
import { fileURLToPath } from 'node:url'
import { Lab, missingOf } from '../build/lab/index.js'
import { measureImitated, measureSimulated } from './machines-costs.js'
import { measureWrites, writes } from './machines-writes.js'
import type { Figure, Scenario, Settings } from './scenario.js'

interface Part {
  /** Returns the reason why this part cannot run on this machine, or undefined if it can. */
  obstacle(): string | undefined
  run(settings: Settings): readonly Figure[] | Promise<readonly Figure[]>
}

const withoutThreadTimes = (): string | undefined => (process.platform === 'linux' ? missingOf(['etcd']) : 'times of threads need Linux')

const parts: Readonly<Record<string, Part>> = {
  join: { obstacle: () => Lab.obstacle(['etcd', 'etcdctl', 'kubeadm', 'kube-proxy']) ?? Lab.nodeObstacle(), run: () => inLab('join') },
  failover: { obstacle: () => Lab.obstacle(['etcd', 'etcdctl']), run: () => inLab('failover') },
  writes: { obstacle: () => missingOf(['etcd', 'kube-apiserver']), run: measureWrites },
  imitated: { obstacle: withoutThreadTimes, run: measureImitated },
  simulated: { obstacle: withoutThreadTimes, run: measureSimulated }
}

export const machines: Scenario = {
  name: 'machines',
  what: 'joining and failing over on machines made of namespaces, and what nodes cost; peer: kube-apiserver on the same etcd',
  marks: writes.map(({ name }) => ({ figure: name, at: 'least', value: 1, of: 'ratio' })),
  async run(settings) {
    const wanted = process.env.KABUKI_BENCH_PARTS?.split(',') ?? Object.keys(parts)
    const unknown = wanted.filter(name => parts[name] === undefined)
    if (unknown.length > 0) throw new Error(`no part is called ${unknown.join(', ')}; there are ${Object.keys(parts).join(', ')}`)
    const figures: Figure[] = []
    for (const [name, part] of Object.entries(parts).filter(([name]) => wanted.includes(name))) {
      const obstacle = part.obstacle()
      if (obstacle !== undefined) console.log(`the part ${name} cannot run: ${obstacle}`)
      else
        try {
          figures.push(...(await part.run(settings)))
        } catch (error) {
          process.exitCode = 1
          console.error(`the part ${name} was not measured:`, error)
        }
    }
    return figures
  }
}

function inLab(part: string): Figure[] {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), 'kabuki-bench-'))
  const file = path.join(directory, 'figures.json')
  try {
    const program = fileURLToPath(new URL('./machines-lab.js', import.meta.url))
    const { status } = spawnSync(process.execPath, [program, part, file], { stdio: 'inherit' })
    if (status !== 0) throw new Error(`its lab ended with ${status}`)
    return JSON.parse(fs.readFileSync(file, 'utf8'))
  } finally {
    fs.rmSync(directory, { recursive: true, force: true })
  }
}
