import { runSuite } from './suite.js'

await runSuite(['kubernetes/apiserver/'])
