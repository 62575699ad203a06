// The rules that a user's code must follow, so that a seed always gives the same run, and worker threads and the
// simulator agree. Each message tells the user what to do instead.

export const rules = {
  clock: 'An actor can only read its machine’s clock: use ctx.nowMs',
  randomness: 'Randomness must come from the seed: use ctx.random()',
  timers: 'Time passes only between turns: use ctx.timer(…) or yield* sleep(…)',
  promises:
    'A turn cannot wait for a promise: write a generator function, with yield* ask(…) or yield* sleep(…) in place of await',
  host: 'An actor can only use its arguments, its messages and ctx, so that it runs the same on threads, in the simulator and in a browser',
  plain: 'Only plain data can leave an actor: null, booleans, finite numbers, strings, and arrays and objects of them',
  throws: 'An actor must not throw: to reject a request, return refuse(…)',
  returns: 'A turn must return: nothing else happens while it runs. To wait, use ctx.timer(…) or yield* sleep(…)',
  busyLoop: 'Let time pass between rounds, with ctx.timer(…) or yield* sleep(…)',
  until: 'Write until(() => condition, timeoutMs), with a function and a finite number of milliseconds',
  shared: 'Actors share nothing: keep mutable data in the state that init returns'
} as const

/**
 * Reports a rule violation. It takes a description of what the code did, in the past tense, and the rule that forbids
 * it.
 */
export type ThrowViolation = (action: string, rule: string) => never

/** A watchdog aborts a turn that runs for longer than this in real time. */
export const turnTimeoutMs = 10_000

export const turnTimeoutMessage = (callLabel: string): string =>
  `${callLabel} did not return within ${turnTimeoutMs / 1000} s. A turn must return: look for a regular expression that backtracks.`
