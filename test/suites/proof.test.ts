import { shelf } from './shelf.js'

await shelf(['checkers/', 'workloads/', 'chaos/', 'explore/'])
