import { runSuite } from './suite.js'

await runSuite(['kubernetes/'], { without: ['kubernetes/apiserver/'] })
