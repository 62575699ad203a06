// commit.ts with one more line: the coordinator writes its decision down before any bank hears of it.

import { defineSystem, start } from 'kabuki/actors'
import system, { coordinatorThat } from './commit.js'

const coordinator = coordinatorThat((ctx, ledger) => {
  ledger.committed = ledger.transfer
  ctx.save(ledger) // This is the moment at which the transfer commits.
})

export default defineSystem({ ...system, machines: { ...system.machines, office: { coordinator: start(coordinator) } } })
