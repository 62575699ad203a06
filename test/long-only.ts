// A test file imports this one if it has nothing but long tests. `npm test` and `npm run test:slow` then do not start a
// process for it.

import './long.js'
