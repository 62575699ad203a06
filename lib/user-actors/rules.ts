// The rules that a user's code must follow, so that a seed always gives the same run and both hosts agree. Each says what to do instead.

export const rules = {
  clock: 'An actor can only read its machine’s clock: use ctx.nowMs',
  chance: 'Randomness must come from the seed: use ctx.random()',
  timers: 'Time passes only between turns: use ctx.timer(…) or yield* sleep(…)',
  promises: 'A turn cannot wait for a promise: write a generator function, with yield* ask(…) or yield* sleep(…) in place of await',
  host: 'An actor can only use its arguments, its messages and ctx, so that it runs the same on threads, in the simulator and in a browser',
  plain: 'Only plain data can leave an actor: null, booleans, finite numbers, strings, and arrays and objects of them',
  throws: 'An actor must not throw: to reject a request, return refuse(…)',
  returns: 'A turn must return: nothing else happens while it runs. To wait, use ctx.timer(…) or yield* sleep(…)',
  rests: 'Let time pass between rounds, with ctx.timer(…) or yield* sleep(…)',
  until: 'Write until(() => condition, timeoutMs), with a function and a finite number of milliseconds',
  shared: 'Actors share nothing: keep mutable data in the state that init returns'
} as const

/** What was done, in the past tense, and the rule against it. */
export type Breach = (deed: string, rule: string) => never

/** After so much real time a watchdog ends a turn. */
export const hungAfterMs = 10_000

export const hungText = (who: string): string =>
  `${who} did not return within ${hungAfterMs / 1000} s. A turn must return: look for a regular expression that backtracks.`
