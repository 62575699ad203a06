import { shelf } from './shelf.js'

await shelf(['runtime/sim/', 'proof/search/'])
