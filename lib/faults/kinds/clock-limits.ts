// Limits on how far a fault may change a machine's clock.

/** Ten years is enough for any certificate to expire. */
export const clockOffsetMsMax = 3650 * 86_400_000
/** With a faster clock, the machine's actors would be busy enough to stall the other actors on their thread. */
export const clockRateMax = 10
export const clockRateMin = 0.01
