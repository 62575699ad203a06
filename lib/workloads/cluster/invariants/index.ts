// The cluster guarantees that are checked on the store's history. To add one, write a function in this folder and add one line here.

import { firstViolations } from '../../../checkers/index.js'
import type { RunViolation } from '../../run.js'
import { checkQuotas } from '../laws.js'
import { keepBudgets } from './budgets.js'
import { keepClaims } from './claims.js'
import { keepCounts, keepLingering } from './jobs.js'
import { keepOwned } from './owners.js'
import { keepDaemons, keepParallelism, keepReplicas } from './pod-counts.js'
import { keepBound, keepNames } from './pods.js'
import type { Changes, ControllerFacts, Keeping } from './promise.js'
import { keepAddresses } from './services.js'

/** The most violations that are reported per guarantee. The first few are enough for debugging. */
const violationsMax = 10

const promises: readonly Keeping[] = [
  keepBound,
  keepNames,
  keepReplicas,
  keepDaemons,
  keepParallelism,
  keepOwned,
  checkQuotas,
  keepCounts,
  keepLingering,
  keepBudgets,
  keepClaims,
  keepAddresses
]

export const checkHistory = (history: Changes, facts: ControllerFacts): readonly RunViolation[] =>
  promises.flatMap(keeping => firstViolations(keeping(history, facts), violationsMax))

export { keepOwned, mayLive, owned } from './owners.js'
export { asMany, keepReplicas } from './pod-counts.js'
