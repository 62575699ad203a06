// Defines the symptoms of faults as predicates on the observers' reports. `testbed.ts` explains the observers and their
// keys.

/** The values that were reported under `OBSERVER.KEY` since a fault began or ended, oldest first. */
export type Observations = (key: string) => readonly string[]

export interface Symptom {
  readonly key: string
  /** Names the symptom in a failure and in the docs. */
  readonly subject: string
  /** If the symptom does not appear, the fault must give a warning that matches this. */
  readonly warning?: RegExp
  /** The symptom is a change that does not arrive, so the test makes one after the fault begins. */
  readonly needsChange?: true
  isPresent(values: readonly string[], observations: Observations): boolean
}

const endsWith = (values: readonly string[], value: string, count: number): boolean =>
  values.length >= count && values.slice(-count).every(item => item === value)

const digits = '0123456789'
const clockErrorSecondsMax = 5

export function isHealthy(key: string, value: string | undefined): boolean {
  if (key.endsWith('.time')) return Math.abs(Number(value)) <= clockErrorSecondsMax
  return value === (key.endsWith('.udp') ? digits : 'ok')
}

const callSubjects: Readonly<Record<string, readonly [string, RegExp]>> = {
  lookup: ['lookups', /DNS/],
  api: ['API calls', /\bAPI\b/],
  host: ['calls to the host', /\bhost\b/],
  ingress: ['Ingress calls', /Ingress/],
  udp: ['UDP', /UDP/]
}

/** A single failure may be a timeout on a busy machine, so this needs three in a row. */
export function fails(key: string): Symptom {
  const [subject, warning] = callSubjects[key.split('.')[1]] ?? ['calls']
  return {
    key,
    subject,
    warning,
    isPresent: values => values.length >= 3 && !values.slice(-3).some(value => isHealthy(key, value))
  }
}

/** `key` still reports its old value, although `controlKey` has already seen the change. */
export const isStale = (key: string, controlKey: string, subject: string, warning?: RegExp): Symptom => ({
  key,
  subject,
  ...(warning && { warning }),
  needsChange: true,
  isPresent: (values, observations) => endsWith(observations(controlKey), 'failed', 6) && endsWith(values, 'ok', 2)
})

export const reports = (key: string, value: string, subject: string): Symptom => ({
  key,
  subject,
  isPresent: values => values.includes(value)
})

export const stops: Symptom = {
  key: 'victim.time',
  subject: 'execution',
  isPresent: (values, observations) => observations('peer.time').length >= 2 * values.length + 6
}

export const isAhead = (seconds: number): Symptom[] =>
  ['victim.time', 'status.time'].map(key => ({
    key,
    subject: 'clock',
    warning: /true time/,
    isPresent: values => Number(values.at(-1)) >= seconds
  }))

export const timerFires: Symptom = { ...reports('victim.timer', 'fired', 'clock'), warning: /true time/ }

export const duplicates: Symptom = {
  ...fails('victim.udp'),
  isPresent: values => values.some(value => value.length > digits.length)
}

export const reorders: Symptom = {
  ...fails('victim.udp'),
  isPresent: values => values.some(value => value !== digits && [...value].sort().join('') === digits)
}

/** No runtime has this effect, so the fault must warn about it wherever a pod can report that key. */
export const isNotImplemented = (key: string, subject: string, warning: RegExp): Symptom => ({
  key,
  subject,
  warning,
  isPresent: () => false
})
