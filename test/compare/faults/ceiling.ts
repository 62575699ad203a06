// Kubernetes does not always match itself. So the last of three or more recorded runs is held out, and is judged
// against the others exactly as kabuki is. The share of its results that match is the ceiling.

/** The number of runs that a recording needs for a ceiling. */
export const ceilingRunsMin = 3

/** Returns the runs against which kabuki and the held-out run are judged. */
export const referencesOf = <Run>(runs: readonly Run[]): readonly Run[] =>
  runs.length < ceilingRunsMin ? runs : runs.slice(0, -1)

export const heldOutOf = <Run>(runs: readonly Run[]): Run | undefined =>
  runs.length < ceilingRunsMin ? undefined : runs.at(-1)

/** Returns no verdict if there is no held-out run, and otherwise one. */
export function judgeHeldOut<Run>(
  runs: readonly Run[],
  matches: (run: Run, references: readonly Run[]) => boolean
): boolean[] {
  return runs.length < ceilingRunsMin ? [] : [matches(runs.at(-1), referencesOf(runs))]
}
