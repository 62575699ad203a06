// A stand-in for perl that only supports the Job example from the Kubernetes documentation, which prints digits of pi.
// Any other script fails with an error.

import type { Image, ProgramContext, ProgramHandlers } from './stand-in-program-interface.js'

export const perl: Image = {
  repositories: ['docker.io/library/perl'],
  entrypoint: [],
  cmd: ['perl', '-de0'],
  stopSignal: 'SIGTERM',
  program: { start }
}

const digitsMax = 10_000 // More digits would take seconds to compute.

function start(process: ProgramContext): ProgramHandlers {
  const { argv } = process
  if (argv[0] !== 'perl') {
    process.shell(argv)
    return {}
  }
  const [, text = ''] = /^\s*print\s+bpi\s*\(?\s*(\d+)\s*\)?\s*;?\s*$/.exec(argv.at(-1) ?? '') ?? []
  const digits = Number(text)
  const isSupported =
    argv.some(arg => /^-M(bignum|bigint|bigfloat)=bpi$/.test(arg)) && digits >= 1 && digits <= digitsMax
  if (isSupported) process.out(pi(digits))
  else
    process.err(
      `perl: kabuki's stand-in runs only -Mbignum=bpi -wle 'print bpi(N)', N up to ${digitsMax}; give it a program with --image`
    )
  process.exit(isSupported ? 0 : 2)
  return {}
}

/** Returns pi rounded to the given number of digits, using Machin's formula: pi = 16 arctan(1/5) - 4 arctan(1/239). */
function pi(digits: number): string {
  const guard = 10
  const one = 10n ** BigInt(digits + guard)
  const arctan = (inverse: bigint): bigint => {
    const square = inverse * inverse
    let power = one / inverse
    let sum = power
    for (let n = 3n, sign = -1n; power > 0n; n += 2n, sign = -sign) {
      power /= square
      sum += (sign * power) / n
    }
    return sum
  }
  const scaled = 16n * arctan(5n) - 4n * arctan(239n)
  const unit = 10n ** BigInt(guard + 1)
  const rounded = ((scaled + unit / 2n) / unit).toString()
  return digits === 1 ? rounded : `${rounded[0]}.${rounded.slice(1)}`
}
