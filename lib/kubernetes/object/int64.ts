// Represents a 64-bit integer as a JavaScript number whenever that is exact.

const [int64Min, int64Max] = [-(2n ** 63n), 2n ** 63n - 1n]

/** Returns a bigint only if the value fits in an int64 but is not a safe integer. */
export function narrowInt64(value: bigint): number | bigint {
  const number = Number(value)
  return Number.isSafeInteger(number) || value < int64Min || value > int64Max ? number : value
}
