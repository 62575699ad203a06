import { runSuite } from './suite.js'

await runSuite(['checkers/', 'workloads/', 'chaos/', 'explore/'])
