import { runSuite } from './suite.js'

await runSuite(['store/storage/'])
