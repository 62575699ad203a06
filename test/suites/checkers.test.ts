import { runSuite } from './suite.js'

await runSuite(['checkers/', 'chaos/', 'explore/'])
