import { shelf } from './shelf.js'

await shelf(['kubernetes/'], { without: ['kubernetes/apiserver/'] })
