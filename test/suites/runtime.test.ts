import { shelf } from './shelf.js'

await shelf(['runtime/'], { without: ['runtime/sim/'] })
