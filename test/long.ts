// `npm run test:long` sets KABUKI_LONG, and runs every test file that imports this one.

export const isLong = process.env.KABUKI_LONG === '1'

/** For tap's `skip` option. */
export const unlessLong = isLong ? false : 'only in test:long'
