// Others: whatever has no shelf and no process of its own, so that no test file is ever forgotten.

import { shelf } from './shelf.js'

await shelf([''], {
  without: [
    'containers/',
    'io/',
    'kubernetes/',
    'dashboard/',
    'checkers/',
    'workloads/',
    'chaos/',
    'explore/',
    'seed-search/',
    'runtime/',
    'store/'
  ]
})
