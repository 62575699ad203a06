import { runSuite } from './suite.js'

await runSuite(['runtime/sim/', 'seed-search/'])
