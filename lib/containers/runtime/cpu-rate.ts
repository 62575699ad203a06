// Computes a container's CPU usage in cores from its cumulative CPU time. The code is pure, and timestamps come from
// the monotonic clock.

export interface CpuSample {
  readonly atMs: number
  readonly cpuSeconds: number
  /** The average usage over the interval that ended at `atMs`. It is undefined until the first interval has ended. */
  readonly cpuCores: number | undefined
}

const intervalMsMin = 1_000 // The kernel counts in ticks of 10 ms, so a shorter interval gives mostly noise.

export function nextCpuSample(last: CpuSample | undefined, cpuSeconds: number, nowMs: number): CpuSample {
  if (last === undefined) return { atMs: nowMs, cpuSeconds, cpuCores: undefined }
  if (nowMs - last.atMs < intervalMsMin) return last
  return { atMs: nowMs, cpuSeconds, cpuCores: (Math.max(0, cpuSeconds - last.cpuSeconds) * 1000) / (nowMs - last.atMs) }
}
