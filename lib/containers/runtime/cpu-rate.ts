// CpuRate: the cores that a container uses, from the processor time that it has taken so far. Pure; times are of the real clock.

export interface CpuSample {
  readonly atMs: number
  readonly cpuSeconds: number
  /** In the interval that ended then. Undefined: none has ended yet. */
  readonly cpuCores: number | undefined
}

const intervalMsMin = 1_000 // The kernel counts in ticks of 10 ms, so a shorter interval gives mostly noise.

export function nextSample(last: CpuSample | undefined, cpuSeconds: number, nowMs: number): CpuSample {
  if (last === undefined) return { atMs: nowMs, cpuSeconds, cpuCores: undefined }
  if (nowMs - last.atMs < intervalMsMin) return last
  return { atMs: nowMs, cpuSeconds, cpuCores: (Math.max(0, cpuSeconds - last.cpuSeconds) * 1000) / (nowMs - last.atMs) }
}
