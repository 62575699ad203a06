// A workload scenario tests something that users typically deploy. It uses kubectl in its own namespace, concurrently
// with the other scenarios.

import type { Test } from 'tap'
import type { TestCluster } from '../cli-cluster-harness.js'

export interface ScenarioContext {
  readonly cluster: TestCluster
  readonly namespace: string
  /** Runs kubectl in the scenario's namespace and returns its standard output. Rejects if kubectl fails. */
  readonly kubectl: (...args: string[]) => Promise<string>
  /** Runs `kubectl apply` for the objects in the scenario's namespace. */
  readonly apply: (...objects: object[]) => Promise<string>
}

export interface WorkloadScenario {
  readonly name: string // The name of the scenario's file, which is also used as its namespace.
  readonly title: string // The test title, which states the expected behaviour.
  readonly skip?: string | false
  readonly run: (t: Test, context: ScenarioContext) => Promise<void>
}
