import { shelf } from './shelf.js'

await shelf(['kubernetes/apiserver/'])
