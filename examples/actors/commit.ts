// Two-phase commit between two banks. A transfer must apply at both or at neither, but money is lost if the coordinator
// crashes.
//
//   kabuki run commit.ts    passes
//   kabuki sim commit.ts    finds the bug; commit-mended.ts fixes it

import {
  type Actor,
  type Address,
  ask,
  type Context,
  defineSystem,
  type Flow,
  refuse,
  sleep,
  start
} from 'kabuki/actors'

const timeoutMs = 200
const bookingMs = 30
const inquiryMs = 300

// After a bank has prepared a transfer, it cannot commit or abort on its own. It polls the coordinator until it learns
// the decision.

interface Bank {
  prepare(body: { transfer: number; amount: number }): void
  finish(body: { transfer: number; commit: boolean }): void
}

interface Account {
  balance: number
  transfer: number // The last prepared transfer.
  pending: number // That transfer's amount, or 0 once it has finished.
}

const bank: Actor<Bank, { balance: number }, Account> = {
  init: (ctx, { balance }, saved) => keep(ctx, { balance, transfer: 0, pending: 0, ...saved }),
  on: {
    prepare(ctx, account, { transfer, amount }) {
      if (account.pending !== 0 || transfer <= account.transfer) return refuse('busy')
      return void keep(ctx, Object.assign(account, { transfer, pending: amount }))
    },
    finish
  },
  timers: {
    *inquire(ctx, account) {
      if (account.pending === 0) return
      const { transfer } = account
      ctx.timer('inquire', inquiryMs)
      const committed = yield* ask(coordinatorAt, timeoutMs, 'isCommitted', { transfer })
      if (committed.ok) yield* finish(ctx, account, { transfer, commit: committed.value })
    }
  }
}

function* finish(ctx: Context, account: Account, { transfer, commit }: { transfer: number; commit: boolean }): Flow {
  yield* sleep(bookingMs)
  if (transfer !== account.transfer || account.pending === 0) return
  if (commit) account.balance += account.pending
  account.pending = 0
  keep(ctx, account)
}

/** Saves the account. Any response that follows is sent only after the account is on disk. */
function keep(ctx: Context, account: Account): Account {
  ctx.save(account)
  ctx.show({ ...account })
  ctx.timer('inquire', inquiryMs)
  return account
}

// The coordinator asks both banks to prepare, decides, and notifies them. A transfer with no record of a commit counts
// as aborted.

interface Coordinator {
  isCommitted(body: { transfer: number }): boolean
}

interface Ledger {
  transfer: number // The last transfer that was started.
  // The last committed transfer. Both banks prepared it, so neither is still waiting for an earlier one.
  committed: number
  isDeciding: boolean
}

const coordinatorAt: Address<Coordinator> = 'office/coordinator'
const [east, west]: [Address<Bank>, Address<Bank>] = ['east/bank', 'west/bank']

export const coordinatorThat = (commit: (ctx: Context, ledger: Ledger) => void): Actor<Coordinator, void, Ledger> => ({
  init(ctx, _args, saved) {
    ctx.timer('transfer', 100)
    return { transfer: 0, committed: 0, ...saved, isDeciding: false }
  },
  on: {
    isCommitted: (_ctx, ledger, { transfer }) =>
      transfer === ledger.transfer && ledger.isDeciding ? refuse('undecided') : transfer === ledger.committed
  },
  timers: {
    *transfer(ctx, ledger) {
      const transfer = ++ledger.transfer
      ledger.isDeciding = true
      ctx.save(ledger) // Ensures that a transfer number is never reused after a crash.
      const arePrepared =
        (yield* ask(east, timeoutMs, 'prepare', { transfer, amount: -1 })).ok &&
        (yield* ask(west, timeoutMs, 'prepare', { transfer, amount: 1 })).ok
      ledger.isDeciding = false
      if (arePrepared) commit(ctx, ledger)
      for (const to of [east, west]) yield* ask(to, timeoutMs, 'finish', { transfer, commit: arePrepared })
      ctx.show({ committed: ledger.committed })
      ctx.timer('transfer', 40)
    }
  }
})

// The bug: the decision exists only in memory when the first bank receives it.
const coordinator = coordinatorThat((_ctx, ledger) => {
  ledger.committed = ledger.transfer
})

export default defineSystem({
  machines: {
    office: { coordinator: start(coordinator) },
    east: { bank: start(bank, { balance: 1000 }) },
    west: { bank: start(bank, { balance: 0 }) }
  },
  faults: ['kill', 'pause', 'cut', 'duplicate'],
  always: {
    'no money is lost': ({ [east]: from, [west]: to }) =>
      from?.pending !== 0 || to?.pending !== 0 || Number(from.balance) + Number(to.balance) === 1000
  },
  eventually: {
    'transfers commit': (facts, atHealing) =>
      Number(facts[coordinatorAt]?.committed) > Number(atHealing[coordinatorAt]?.committed ?? 0) + 1
  }
})
