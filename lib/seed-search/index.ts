// Runs many seeds, and shrinks those that fail.

export { writeFailure } from './failure-files.js'
export { Here } from './here.js'
export { type Done, type Found, isSound, type Lot, type LotFound, nothingChecked, rareText, search, searchAny, shareOf } from './search.js'
export { brokenOf, type Failing, type Shrunk, shrunk, shrunkAny } from './shrinking.js'
