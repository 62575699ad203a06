import { runSuite } from './suite.js'

await runSuite(['runtime/sim/', 'sim-command/'])
