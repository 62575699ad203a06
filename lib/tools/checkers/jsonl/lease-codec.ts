// Encodes and decodes lease histories as JSON lines. docs/reference/checking.md describes the format.

import type { LeaseClocks, LeaseHistory, LeaseOperation, LeaseTimeToLive } from '../lease/check-leases.js'
import { encodeOutcome, encodeReturnTime, type HistoryHeader, historyFormat, historyVersion } from './encoder.js'
import type { FieldReader } from './field-reader.js'
import { decodeOutcome, decodeTimes } from './outcome-decoder.js'

const perMillion = 1_000_000
// The remaining TTL of a lease that does not exist. The encoding omits the field in that case.
const missingLeaseTtl = -1

/** Yields the lines of a history, without line terminators. */
export function* encodeLeaseHistory(
  { operations, clocks, steadyUs }: LeaseHistory,
  header: HistoryHeader = {}
): Generator<string> {
  const { rateMax, jumps } = clocks
  yield JSON.stringify({
    format: historyFormat,
    version: historyVersion,
    kind: 'lease',
    ...header,
    ...(rateMax === 1 ? {} : { clockFasterPpm: Math.round((rateMax - 1) * perMillion) }),
    ...(jumps.length === 0 ? {} : { clockJumps: jumps.map(({ atUs, byUs }) => ({ at: atUs, by: byUs })) }),
    ...(steadyUs === undefined ? {} : { steady: steadyUs })
  })
  for (const operation of operations) yield JSON.stringify(encodeOperation(operation))
}

function encodeOperation(operation: LeaseOperation): object {
  const { client, to, id, kind, invokedUs, returnedUs } = operation
  const line = { op: kind, client, to, lease: id, from: invokedUs, until: encodeReturnTime(returnedUs) }
  switch (operation.kind) {
    case 'grant':
      return { ...line, ttlSeconds: operation.ttlSeconds, ...encodeOutcome(operation.outcome, encodeTtl) }
    case 'keepAlive':
      return { ...line, ...encodeOutcome(operation.outcome, encodeTtl) }
    case 'revoke':
      return { ...line, ...encodeOutcome(operation.outcome, () => ({})) }
    case 'look':
      return { ...line, ...encodeOutcome(operation.outcome, encodeTimeToLive) }
    case 'attach':
      return { ...line, key: operation.key, ...encodeOutcome(operation.outcome, () => ({})) }
    case 'read':
      return { ...line, ...encodeOutcome(operation.outcome, ({ keys }) => ({ keys })) }
  }
}

const encodeTtl = ({ ttlSeconds }: { readonly ttlSeconds: number }): object => ({ ttlSeconds })

const encodeTimeToLive = ({ grantedTtlSeconds, remainingTtlSeconds, keys }: LeaseTimeToLive): object => ({
  grantedTtlSeconds,
  ...(remainingTtlSeconds === missingLeaseTtl ? {} : { remainingTtlSeconds }),
  keys
})

export class LeaseHistoryDecoder {
  readonly #operations: LeaseOperation[] = []
  readonly #clocks: LeaseClocks
  readonly #steadyUs: number | undefined

  constructor(header: FieldReader) {
    const jumps = header.has('clockJumps')
      ? header.list('clockJumps', jump => ({ atUs: jump.number('at'), byUs: jump.number('by') }))
      : []
    this.#clocks = { rateMax: 1 + (header.optionalNumber('clockFasterPpm') ?? 0) / perMillion, jumps }
    this.#steadyUs = header.optionalNumber('steady')
  }

  decodeLine(line: FieldReader): void {
    this.#operations.push(decodeOperation(line))
  }

  finish(): LeaseHistory {
    return {
      operations: this.#operations,
      clocks: this.#clocks,
      ...(this.#steadyUs === undefined ? {} : { steadyUs: this.#steadyUs })
    }
  }
}

function decodeOperation(line: FieldReader): LeaseOperation {
  const kind = line.oneOf('op', ['grant', 'keepAlive', 'revoke', 'look', 'attach', 'read'])
  const invocation = {
    client: line.string('client'),
    to: line.optionalString('to') ?? '',
    id: line.number('lease'),
    ...decodeTimes(line)
  }
  switch (kind) {
    case 'grant':
      return { ...invocation, kind, ttlSeconds: line.number('ttlSeconds'), outcome: decodeOutcome(line, decodeTtl) }
    case 'keepAlive':
      return { ...invocation, kind, outcome: decodeOutcome(line, decodeTtl) }
    case 'revoke':
      return { ...invocation, kind, outcome: decodeOutcome(line, () => ({})) }
    case 'look':
      return { ...invocation, kind, outcome: decodeOutcome(line, decodeTimeToLive) }
    case 'attach':
      return { ...invocation, kind, key: line.string('key'), outcome: decodeOutcome(line, () => ({})) }
    case 'read':
      return { ...invocation, kind, outcome: decodeOutcome(line, response => ({ keys: response.strings('keys') })) }
  }
}

const decodeTtl = (response: FieldReader): { ttlSeconds: number } => ({ ttlSeconds: response.number('ttlSeconds') })

const decodeTimeToLive = (response: FieldReader): LeaseTimeToLive => ({
  grantedTtlSeconds: response.number('grantedTtlSeconds'),
  remainingTtlSeconds: response.optionalNumber('remainingTtlSeconds') ?? missingLeaseTtl,
  keys: response.has('keys') ? response.strings('keys') : []
})
