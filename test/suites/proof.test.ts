import { runSuite } from './shelf.js'

await runSuite(['checkers/', 'workloads/', 'chaos/', 'explore/'])
