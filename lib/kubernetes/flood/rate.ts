// The schedule of a flood's requests. Its rate is constant, or changes evenly to another rate and then stays there.

export interface Rate {
  /** The requests in each second, at the start. */
  readonly rate: number
  readonly ramp?: { readonly toRate: number; readonly overMs: number } | undefined
}

export function rateAt({ rate, ramp }: Rate, atMs: number): number {
  return ramp === undefined ? rate : rate + (ramp.toRate - rate) * Math.min(1, atMs / ramp.overMs)
}

/** Returns how many requests are due by this time. */
export function countUntil(schedule: Rate, atMs: number): number {
  const rampMs = Math.min(atMs, schedule.ramp?.overMs ?? 0)
  const lastRate = rateAt(schedule, atMs)
  return (((schedule.rate + lastRate) / 2) * rampMs + lastRate * (atMs - rampMs)) / 1000
}

/** Returns the time by which this many requests are due. */
export function timeOfCount(schedule: Rate, count: number): number {
  const { toRate, overMs } = schedule.ramp ?? { toRate: schedule.rate, overMs: 0 }
  const inRamp = countUntil(schedule, overMs)
  if (count >= inRamp) return overMs + (1000 * (count - inRamp)) / toRate
  const rateThen = Math.sqrt(schedule.rate ** 2 + (2000 * (toRate - schedule.rate) * count) / overMs)
  return (2000 * count) / (schedule.rate + rateThen)
}
