// A test file imports this one if it takes more than about two seconds. `npm run test:slow` then runs it instead of `npm test`.

export {}
