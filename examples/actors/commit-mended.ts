// The fixed version of commit.ts: the coordinator saves its decision to disk before it notifies any bank.

import { defineSystem, start } from 'kabuki/actors'
import system, { coordinatorThat } from './commit.js'

const coordinator = coordinatorThat((ctx, ledger) => {
  ledger.committed = ledger.transfer
  ctx.save(ledger) // The transfer commits here.
})

export default defineSystem({
  ...system,
  machines: { ...system.machines, office: { coordinator: start(coordinator) } }
})
