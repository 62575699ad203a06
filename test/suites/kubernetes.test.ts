import { runSuite } from './shelf.js'

await runSuite(['kubernetes/'], { without: ['kubernetes/apiserver/'] })
