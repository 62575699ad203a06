// Lists the probes whose results differ on purpose. docs/reference/fidelity/failures.md gives the reasons.

export const knownDifferences: readonly string[] = []
