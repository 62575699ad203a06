// The pure state machine of a container's probes. It computes when each probe is due and how a result changes the
// container's health. All times are cluster time.
//
// The rules follow upstream's prober worker:
// - Each probe has a ticker, which starts before the pod's first container and goes on across restarts.
// - A tick within `initialDelaySeconds` is skipped, and only the startup probe runs until it has passed.
// - A probe runs once at a time. If it has missed a tick meanwhile, it runs again at once.
// - A sync of the pod triggers a readiness probe that has not passed, and restarts its ticker.
// - A verdict changes after `failureThreshold` consecutive failures or `successThreshold` consecutive successes.
// - A startup or liveness probe that has reached its failure threshold stops until the container restarts.
// - The readiness probe continues until the container has exited.
// - After a kubelet restart, each probe begins at a random moment of its period. Before 1.35, a container counts as
//   started and ready until then, and as neither from then until its probes have passed.

import type { Container, Probe } from '../../kinds/index.js'
import { untilNextTickMs } from '../timing.js'

export type ProbeKind = 'startup' | 'readiness' | 'liveness'

export interface ProbeState {
  readonly kind: ProbeKind
  /** The verdict is `assumed` between a kubelet restart and the probe's first period. */
  readonly verdict: 'unknown' | 'assumed' | 'success' | 'failure'
  readonly consecutive: number // The number of consecutive results that equal the latest one.
  readonly lastOk: boolean
  readonly tickerStartMs: number
  readonly delayEndMs: number // When `initialDelaySeconds` have passed.
  readonly dueAtMs: number
  readonly isRunning: boolean
}

export interface ProbeStates {
  readonly startup: ProbeState | undefined
  readonly readiness: ProbeState | undefined
  readonly liveness: ProbeState | undefined
}

export interface ContainerHealth {
  readonly started: boolean
  readonly ready: boolean
  readonly failedProbe: 'liveness' | 'startup' | undefined
}

const kinds = ['startup', 'readiness', 'liveness'] as const
const terminatingKinds = ['readiness'] as const
/** The periodic sync of a pod triggers its readiness probes about this often. */
const unreadyWaitMsMax = 75_000

export interface ProbeClock {
  readonly nowMs: number
  /** Limits how long a probe that has just become possible waits for its tick. */
  readonly waitMsMax: number
}

export function newProbeStates(
  container: Container,
  startedAtMs: number,
  clock: ProbeClock,
  tickerStartOf: (kind: ProbeKind, periodMs: number) => number
): ProbeStates {
  const state = (kind: ProbeKind): ProbeState | undefined => {
    const probe = probeOf(container, kind)
    if (probe === undefined) return undefined
    const tickerStartMs = tickerStartOf(kind, periodMsOf(probe))
    const delayEndMs = startedAtMs + (probe.initialDelaySeconds ?? 0) * 1000
    const dueAtMs = firstTickMs({ kind, tickerStartMs, delayEndMs }, probe, clock)
    return {
      kind,
      verdict: 'unknown',
      consecutive: 0,
      lastOk: false,
      tickerStartMs,
      delayEndMs,
      dueAtMs,
      isRunning: false
    }
  }
  return { startup: state('startup'), readiness: state('readiness'), liveness: state('liveness') }
}

/** Returns the first tick that is still to come and is not skipped. */
function firstTickMs(
  { kind, tickerStartMs, delayEndMs }: Pick<ProbeState, 'kind' | 'tickerStartMs' | 'delayEndMs'>,
  probe: Probe,
  { nowMs, waitMsMax }: ProbeClock
): number {
  // Upstream counts the delay from the start time in the pod's status, which has whole seconds.
  const afterMs = Math.max(nowMs, Math.floor(delayEndMs / 1000) * 1000 - 1)
  const periodMs = kind === 'readiness' ? Math.min(periodMsOf(probe), unreadyWaitMsMax) : periodMsOf(probe)
  const tickMs = afterMs < tickerStartMs ? tickerStartMs : afterMs + untilNextTickMs(afterMs - tickerStartMs, periodMs)
  return Math.min(tickMs, Math.max(nowMs, delayEndMs) + waitMsMax)
}

/** `verdictOf` says what a restarted kubelet knows of a probe. */
export function withVerdicts(
  { startup, readiness, liveness }: ProbeStates,
  verdictOf: (kind: ProbeKind) => ProbeState['verdict']
): ProbeStates {
  const known = (state: ProbeState | undefined): ProbeState | undefined =>
    state && { ...state, verdict: verdictOf(state.kind) }
  return { startup: known(startup), readiness: known(readiness), liveness: known(liveness) }
}

/** Applies a sync of the pod. A ticker that has not started yet is left alone. */
export function triggerReadiness(probes: ProbeStates, container: Container, clock: ProbeClock): ProbeStates {
  const { startup, readiness } = probes
  const { nowMs } = clock
  if (readiness === undefined || passes(readiness) || !passes(startup) || readiness.tickerStartMs > nowMs) return probes
  const restarted = { ...readiness, tickerStartMs: nowMs }
  const dueAtMs = readiness.delayEndMs <= nowMs ? nowMs : firstTickMs(restarted, container.readinessProbe ?? {}, clock)
  return { ...probes, readiness: { ...restarted, dueAtMs } }
}

/** Drops the ticks that the other probes have skipped until the startup probe passed. */
export function resumeAfterStartup(probes: ProbeStates, container: Container, clock: ProbeClock): ProbeStates {
  const resumed = (state: ProbeState | undefined): ProbeState | undefined =>
    state && { ...state, dueAtMs: firstTickMs(state, probeOf(container, state.kind) ?? {}, clock) }
  return { startup: probes.startup, readiness: resumed(probes.readiness), liveness: resumed(probes.liveness) }
}

/** Ends the assumption that a probe passes. A startup probe then skips a period, as it does upstream. */
export function dropAssumption(probes: ProbeStates, kind: ProbeKind, probe: Probe, nowMs: number): ProbeStates {
  const dueAtMs = nowMs + (kind === 'startup' ? periodMsOf(probe) : 1)
  return { ...probes, [kind]: { ...probes[kind], verdict: 'unknown', dueAtMs } }
}

const periodMsOf = ({ periodSeconds = 10 }: Probe): number => periodSeconds * 1000

const passes = (state: ProbeState | undefined): boolean =>
  state === undefined || state.verdict === 'success' || state.verdict === 'assumed'

export const probeOf = (container: Container, kind: ProbeKind): Probe | undefined =>
  kind === 'startup'
    ? container.startupProbe
    : kind === 'readiness'
      ? container.readinessProbe
      : container.livenessProbe

export function healthOf(probes: ProbeStates): ContainerHealth {
  const started = passes(probes.startup)
  return {
    started,
    ready: started && passes(probes.readiness),
    failedProbe:
      probes.startup?.verdict === 'failure'
        ? 'startup'
        : probes.liveness?.verdict === 'failure'
          ? 'liveness'
          : undefined
  }
}

/**
 * Returns the probes that are due now, and the time of the next one. Only the readiness probe runs for a terminating
 * container.
 */
export function dueProbes(
  probes: ProbeStates,
  nowMs: number,
  isTerminating = false
): { readonly due: readonly ProbeKind[]; readonly wakeAtMs: number } {
  const due: ProbeKind[] = []
  let wakeAtMs = Number.POSITIVE_INFINITY
  for (const kind of isTerminating ? terminatingKinds : kinds) {
    const state = probes[kind]
    if (state === undefined || !isActive(probes, kind)) continue
    if (state.dueAtMs > nowMs) wakeAtMs = Math.min(wakeAtMs, state.dueAtMs)
    else if (!state.isRunning) due.push(kind)
  }
  return { due, wakeAtMs }
}

/**
 * Returns the probe that a container must pass next to become ready. A probe that has failed may never pass, so it is
 * returned only if it is due by `untilMs`.
 */
export function awaitedProbe(probes: ProbeStates, untilMs = 0): ProbeState | undefined {
  const state = probes.startup === undefined || probes.startup.verdict === 'success' ? probes.readiness : probes.startup
  if (state === undefined || state.verdict === 'success') return undefined
  return state.consecutive === 0 || state.lastOk || state.dueAtMs <= untilMs ? state : undefined
}

/** Returns the probes with all their times moved earlier by `byMs`. */
export function moveProbesEarlier({ startup, readiness, liveness }: ProbeStates, byMs: number): ProbeStates {
  const moved = (state: ProbeState | undefined): ProbeState | undefined =>
    state && {
      ...state,
      tickerStartMs: state.tickerStartMs - byMs,
      delayEndMs: state.delayEndMs - byMs,
      dueAtMs: state.dueAtMs - byMs
    }
  return { startup: moved(startup), readiness: moved(readiness), liveness: moved(liveness) }
}

function isActive(probes: ProbeStates, kind: ProbeKind): boolean {
  const { startup, liveness } = probes
  if (kind === 'startup') return startup?.verdict === 'unknown' || startup?.verdict === 'assumed'
  if (!passes(startup)) return false
  return kind === 'readiness' || liveness?.verdict !== 'failure'
}

/** Records that a probe has started, so that it is not due again before its next tick. */
export function markProbeStarted(probes: ProbeStates, kind: ProbeKind, probe: Probe, nowMs: number): ProbeStates {
  const state = probes[kind]
  if (state === undefined) return probes
  const isUnready = kind === 'readiness' && !passes(state)
  const periodMs = isUnready ? Math.min(periodMsOf(probe), unreadyWaitMsMax) : periodMsOf(probe)
  const dueAtMs = nowMs + untilNextTickMs(nowMs - state.dueAtMs, periodMs)
  return { ...probes, [kind]: { ...state, dueAtMs, isRunning: true } }
}

/** `success` is undefined if the probe could not be run. Upstream also discards such a result. */
export function recordProbeResult(
  probes: ProbeStates,
  kind: ProbeKind,
  probe: Probe,
  success: boolean | undefined
): ProbeStates {
  const state = probes[kind]
  if (state === undefined) return probes
  if (success === undefined) return { ...probes, [kind]: { ...state, isRunning: false } }
  const consecutive = state.consecutive > 0 && state.lastOk === success ? state.consecutive + 1 : 1
  const threshold = success ? (probe.successThreshold ?? 1) : (probe.failureThreshold ?? 3)
  // Until there is a verdict, readiness and startup probes count as failed, and a liveness probe counts as passed.
  const verdict = consecutive < threshold ? state.verdict : success ? 'success' : 'failure'
  return { ...probes, [kind]: { ...state, verdict, consecutive, lastOk: success, isRunning: false } }
}
