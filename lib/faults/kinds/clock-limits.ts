// Limits on how far a fault may change a machine's clock.

/** Ten years: enough to see any certificate expire. */
export const offMsMax = 3650 * 86_400_000
/** A faster clock makes its actors so busy that they stall their neighbours in the thread. */
export const rateMax = 10
export const rateMin = 0.01
