import { shelf } from './shelf.js'

await shelf(['runtime/sim/', 'seed-search/'])
