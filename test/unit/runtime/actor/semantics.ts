// Tests the guarantees in docs/internals/actor-model.md with one suite that runs on every host.

import t from 'tap'
import { exitCases } from './exit-cases.js'
import { faultCases } from './fault-cases.js'
import type { Harness, SemanticsCase } from './harness.js'
import { messageCases } from './message-cases.js'
import { streamCases } from './stream-cases.js'
import { timerAndSaveCases } from './timer-and-save-cases.js'

const subjects: Readonly<Record<string, readonly SemanticsCase[]>> = {
  messages: messageCases,
  streams: streamCases,
  time: timerAndSaveCases,
  death: exitCases,
  faults: faultCases
}

/** Runs each case on a fresh host. */
export function runSemanticsSuite(name: string, createHarness: () => Promise<Harness>): void {
  for (const [subject, cases] of Object.entries(subjects)) {
    t.test(`${name}: ${subject}`, async t => {
      for (const { name, needs, run } of cases) {
        await t.test(name, async t => {
          const h = await createHarness()
          try {
            if (needs !== undefined && h[needs] === undefined) t.pass(name, { skip: `this host cannot ${needs}` })
            else await run(t, h)
          } finally {
            await h.close()
          }
        })
      }
    })
  }
}
