// Lists the scenarios that run on both servers. Request scenarios need only an API server, and controller scenarios
// need a whole control plane.

import { batchScenarios } from './batch.js'
import { customResourceScenarios } from './custom-resources.js'
import { discoveryScenarios } from './discovery.js'
import { namespaceScenarios } from './non-workload-controllers.js'
import { updateScenario } from './updates.js'
import { kindScenarios } from './validation-and-defaults-per-kind.js'
import { verbScenarios } from './verbs.js'
import { workloadScenarios } from './workloads.js'

export const requestScenarios = [
  ...discoveryScenarios,
  ...verbScenarios,
  ...kindScenarios,
  ...customResourceScenarios,
  updateScenario
]
export const controllerScenarios = [...workloadScenarios, ...batchScenarios, ...namespaceScenarios]
