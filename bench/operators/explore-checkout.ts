// Explores one operator in the user's checkout, first with faults and then with `--fields`.
//
// It downloads and builds nothing. An operator whose checkout is missing, at another commit or not built is not run.

import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isCustomResource } from '../../lib/kubernetes/object/index.js'
import type { Report } from '../../lib/testing/explore/analysis/index.js'
import { groupByFile } from '../../lib/tools/manifests/index.js'
import { ManifestReader } from '../../lib/tools/manifests/node/index.js'
import type { Operator, Sample } from './operator.js'

export interface ExploreSettings {
  /** The absolute path of the folder with the checkouts. */
  readonly checkouts: string
  /** The absolute path of the folder that gets the reports. */
  readonly out: string
  readonly limitSeconds: number
}

export interface Exploration {
  readonly mode: 'faults' | 'fields'
  /** It is undefined if kabuki ended without a report. */
  readonly report: Report | undefined
  /** The CPU time of the whole machine, because that of killed operator processes cannot be read afterwards. */
  readonly cpuSeconds: number
}

const kabuki = fileURLToPath(new URL('../../bundle/kabuki.js', import.meta.url))
const defaultProgram = 'bin/manager'
/** An exploration that exceeds its time limit by this much is killed, so that the other rows still run. */
const overrunSecondsMax = 300

/** Returns what the user must do before the operator can run, or undefined if it is ready. */
export function findObstacle(operator: Operator, checkouts: string): string | undefined {
  const { name, repository, commit, folder = '', program = defaultProgram } = operator
  const checkout = join(checkouts, name)
  const checkOut = `git -C "${checkout}" checkout ${commit}`
  if (!existsSync(join(checkout, '.git')))
    return `It has no checkout. Run: git clone https://github.com/${repository} "${checkout}" && ${checkOut}`
  const head = spawnSync('git', ['-C', checkout, 'rev-parse', 'HEAD'], { encoding: 'utf8' })
  if (head.status !== 0) return `Git cannot read its commit: ${head.error?.message ?? head.stderr.trim()}`
  if (head.stdout.trim() !== commit)
    return `Its checkout is at another commit. Build it again after you run: ${checkOut}`
  const path = join(checkout, folder, program)
  return existsSync(path)
    ? undefined
    : `Its program is missing. Build it as ${path}, with the clock if it is written in Go.`
}

export async function exploreCheckout(operator: Operator, settings: ExploreSettings): Promise<Exploration[]> {
  const {
    name,
    folder = '',
    program = defaultProgram,
    command = [`./${program}`],
    sample,
    config,
    isResizable
  } = operator
  const [cwd, out] = [join(settings.checkouts, name, folder), join(settings.out, name)]
  mkdirSync(out, { recursive: true })
  const steps = sample === undefined ? [] : writeSteps(sample, cwd, out)
  const configPath = join(out, 'config.json')
  if (config !== undefined) writeFileSync(configPath, JSON.stringify(config))
  const modeFlags = { faults: isResizable ? ['--resize'] : [], fields: ['--fields'] }
  const explorations: Exploration[] = []
  for (const mode of ['faults', 'fields'] as const) {
    const prefix = join(out, mode)
    const flags = [
      ...modeFlags[mode],
      '--for',
      `${settings.limitSeconds}s`,
      '--no-cache',
      '--out',
      prefix,
      '-o',
      'json'
    ]
    const args = [
      'explore',
      ...steps,
      ...operator.explore,
      ...flags,
      '--',
      ...command.map(word => (word === '{config}' ? configPath : word))
    ]
    console.log(`  kabuki ${args.join(' ')}`)
    const [files, before] = [[openSync(`${prefix}.json`, 'w'), openSync(`${prefix}.log`, 'w')], machineCpuSeconds()]
    const timeout = (settings.limitSeconds + overrunSecondsMax) * 1_000
    await once(
      spawn(process.execPath, [kabuki, ...args], { cwd, stdio: ['ignore', ...files], timeout, killSignal: 'SIGKILL' }),
      'exit'
    )
    for (const file of files) closeSync(file)
    explorations.push({ mode, report: readReport(`${prefix}.json`), cpuSeconds: machineCpuSeconds() - before })
  }
  return explorations
}

function writeSteps({ file, needs = [], edits = [() => {}] }: Sample, cwd: string, out: string): string[] {
  const objects = structuredClone(
    groupByFile(new ManifestReader().read(join(cwd, file))).flatMap(manifest => manifest.objects)
  )
  const custom = objects.filter(object => isCustomResource(object))
  return edits.map((edit, index) => {
    for (const { spec } of custom) edit(spec)
    const path = join(out, index === 0 ? '1-create.json' : `${index + 1}-change.json`)
    writeFileSync(
      path,
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: index === 0 ? [...needs, ...objects] : custom }, null, 2)
    )
    return path
  })
}

function readReport(path: string): Report | undefined {
  try {
    const report: Report = JSON.parse(readFileSync(path, 'utf8'))
    return Array.isArray(report.findings) ? report : undefined
  } catch {
    return undefined
  }
}

const machineCpuSeconds = (): number =>
  cpus().reduce((sum, { times }) => sum + times.user + times.nice + times.sys + times.irq, 0) / 1_000
