import { runSuite } from './shelf.js'

await runSuite(['runtime/sim/', 'seed-search/'])
