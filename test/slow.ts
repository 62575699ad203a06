// A test file imports this one if it takes more than about a second of CPU time, and quick tests reach most of the same
// code. `npm run test:slow` then runs it instead of `npm test`.

export {}
