// `npm run test:long` sets KABUKI_LONG, and runs every `.long.test.ts` file and every file that imports this one.

export const isLong = process.env.KABUKI_LONG === '1'

/** The value for tap's `skip` option on tests that run only in `test:long`. */
export const skipUnlessLong = isLong ? false : 'only in test:long'
