// Decides whether a comparison of kabuki with upstream's recordings is a gate or a report.

/** The lists of known differences describe this seed. */
export const gateSeed = 1

/**
 * Only a run that repeats is a gate, which fails for a difference that is not listed. Any other run is a report: it
 * prints its share, and fails only if it could not run.
 */
export const isGate = ({ sim, seed }: { readonly sim?: boolean; readonly seed?: string }): boolean =>
  sim === true && Number(seed ?? gateSeed) === gateSeed
