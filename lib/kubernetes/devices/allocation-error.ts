/** Thrown when allocation cannot be attempted because a request, or the data that a driver published, is invalid. */
export class AllocationError extends Error {}
