// Lists small operators. Each has one planted bug that a fault, an update or the passing of time exposes, and a fixed
// version without it.
//
// Twelve follow the patterns of bugs that Sieve (OSDI'22) found in released operators. Each pattern's file describes
// its bug.

import { execFileSync, spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { goClockFlag } from '../../../lib/testing/index.js'

export type Language = 'typescript' | 'go' | 'python'

export interface PlantedOperator {
  readonly name: string
  readonly language: Language
  /** The name of a folder in `steps/`. */
  readonly steps: string
  /** A pattern for the names of the `explore` plans that expose the operator's bug. */
  readonly plans: string
  /** The prefix of the ID of the finding that reports its bug. */
  readonly finding: string
  /** Set if the operator uses the cluster's clock. */
  readonly clock?: true
}

export const plantedOperators: readonly PlantedOperator[] = [
  {
    name: 'crash-skips-second-secret',
    language: 'typescript',
    steps: 'one',
    plans: 'kill:*',
    finding: 'missing:secret:default/orders-ssl-internal'
  },
  { name: 'crash-skips-pod-restart', language: 'typescript', steps: 'configure', plans: 'kill:*', finding: 'kept:pod' },
  {
    name: 'never-scales-down',
    language: 'typescript',
    steps: 'grow-and-shrink',
    plans: 'down:*',
    finding: 'differs:statefulset:default/orders:spec.replicas'
  },
  { name: 'retry-creates-duplicate', language: 'typescript', steps: 'one', plans: 'lose:*', finding: 'extra:pod' },
  {
    name: 'stale-cache-duplicate-pod',
    language: 'typescript',
    steps: 'one',
    plans: 'lose-late:*',
    finding: 'extra:pod'
  },
  {
    name: 'read-error-overwrites-password',
    language: 'typescript',
    steps: 'configure',
    plans: 'read:*',
    finding: 'renewed:secret'
  },
  {
    name: 'ignores-write-conflict',
    language: 'typescript',
    steps: 'configure',
    plans: 'conflict:*',
    finding: 'differs:configmap'
  },
  {
    name: 'upgrade-orphans-configmap',
    language: 'typescript',
    steps: 'configure',
    plans: 'upgrade:*',
    finding: 'extra:configmap:default/orders'
  },
  {
    name: 'upgrade-restarts-pods',
    language: 'typescript',
    steps: 'one',
    plans: 'upgrade:*',
    finding: 'restarted:pod:default/orders-N'
  },
  {
    name: 'stale-label',
    language: 'typescript',
    steps: 'relabel',
    plans: 'update:*',
    finding: 'left-behind:configmap'
  },
  {
    name: 'never-updates-configmap',
    language: 'typescript',
    steps: 'configure',
    plans: 'update:*',
    finding: 'not-applied:configmap'
  },
  { name: 'crashes-on-optional-field', language: 'typescript', steps: 'one', plans: 'field:*', finding: 'crash' },
  {
    name: 'stuck-on-unready-pods',
    language: 'typescript',
    steps: 'one',
    plans: 'field:*',
    finding: 'unrecovered:statefulset'
  },
  { name: 'watch-never-reconnects', language: 'typescript', steps: 'configure', plans: 'break:*', finding: 'deaf' },
  { name: 'ignores-lost-lease', language: 'typescript', steps: 'configure', plans: 'leader:*', finding: 'two-leaders' },
  {
    name: 'interrupted-resize',
    language: 'go',
    steps: 'expand',
    plans: 'kill:*',
    finding: 'differs:persistentvolumeclaim'
  },
  { name: 'stale-resize', language: 'go', steps: 'expand', plans: 'old-list:*', finding: 'deleted:statefulset' },
  { name: 'set-by-name', language: 'go', steps: 'one', plans: 'old-list:*', finding: 'deleted:statefulset' },
  {
    name: 'claims-by-name',
    language: 'go',
    steps: 'one',
    plans: 'old-list:*',
    finding: 'deleted:persistentvolumeclaim'
  },
  {
    name: 'stale-shrink',
    language: 'go',
    steps: 'shrink-and-grow',
    plans: 'old-list:*',
    finding: 'deleted:persistentvolumeclaim'
  },
  { name: 'missed-deletion', language: 'go', steps: 'one', plans: 'gap:*', finding: 'crash' },
  { name: 'half-status', language: 'python', steps: 'shrink', plans: 'kill:*', finding: 'differs:database' },
  { name: 'late-phase', language: 'python', steps: 'shrink', plans: 'kill:*', finding: 'extra:persistentvolumeclaim' },
  { name: 'stale-switch', language: 'python', steps: 'tls', plans: 'old-list:*', finding: 'deleted:secret' },
  {
    name: 'unseen-termination',
    language: 'python',
    steps: 'shrink-and-grow',
    plans: 'gap:*',
    finding: 'extra:persistentvolumeclaim'
  },
  {
    name: 'watch-without-timeout',
    language: 'typescript',
    steps: 'one',
    plans: 'silent:*',
    finding: 'no-watch-timeout',
    clock: true
  },
  {
    name: 'refreshes-token-every-resync',
    language: 'typescript',
    steps: 'one',
    plans: 'rest:*',
    finding: 'loop:secret',
    clock: true
  },
  { name: 'early-renewal', language: 'go', steps: 'one', plans: 'rest:*', finding: 'lost-at-rest:pod', clock: true }
]

const buildPath = (path: string): string => fileURLToPath(new URL(path, import.meta.url))
const sourcePath = (path: string): string => buildPath(`../../../../test/mutation/operators/${path}`)

export const crds = sourcePath('databases.yaml')
export const stepsOf = ({ steps }: PlantedOperator): string => sourcePath(`steps/${steps}`)

/**
 * Returns the reason why operators in this language cannot run here, or false if they can. The value is for tap's
 * `skip` option.
 */
export function skipReasonFor(language: Language): string | false {
  if (language === 'go' && spawnSync('go', ['version']).status !== 0) return 'there is no go'
  if (language === 'python' && spawnSync('python3', ['-c', 'import ssl']).status !== 0)
    return 'there is no python3 with ssl'
  return false
}

const programs: Record<Language, (hasClock: boolean) => string[]> = {
  typescript: () => [process.execPath, buildPath('typescript/main.js')],
  go(hasClock) {
    const program = buildPath(hasClock ? 'go/planted-with-clock' : 'go/planted')
    execFileSync('go', ['build', '-buildvcs=false', ...(hasClock ? [goClockFlag()] : []), '-o', program, '.'], {
      cwd: sourcePath('go')
    })
    return [program]
  },
  // Resolve the interpreter itself. The `python3` on the PATH may be a version manager's shim, which is slow and needs
  // the user's home directory.
  python() {
    const python = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim()
    return [python, '-S', '-X', `pycache_prefix=${buildPath('python')}`, sourcePath('python/main.py')]
  }
}
const commandCache: Record<string, string[]> = {}

/** The option of `explore` that names the old version, for an operator that has one. */
export const oldVersionOf = (operator: PlantedOperator, isFixed: boolean) =>
  operator.plans.startsWith('upgrade:') ? { upgradeFrom: [...commandOf(operator, { isMended: isFixed }), '--old'] } : {}

/**
 * Returns the command that runs the operator. The first call for a Go operator builds the program, which may download
 * client-go.
 */
export function commandOf({ name, language, clock }: PlantedOperator, { isMended = false } = {}): string[] {
  const key = `${language} ${clock}`
  commandCache[key] ??= programs[language](clock === true)
  return [...commandCache[key], name, ...(isMended ? ['--mended'] : [])]
}
