// Loads the fault form lazily, so that the first render does not wait for the fault catalogue.

import { signal } from '@preact/signals'
import type { FaultFormProps } from './fault-form.js'
import type { withCatalogue } from './with-catalogue.js'

const soonMs = 3000

export const loaded = signal<typeof withCatalogue | undefined>(undefined)

export async function loadCatalogue(): Promise<void> {
  loaded.value ??= (await import('./with-catalogue.js')).withCatalogue
}

/** Without it the buttons still work. */
const tryToLoad = (): void => void loadCatalogue().catch(() => {})
setTimeout(tryToLoad, soonMs) // The server may be gone later.

export function MoreFaults(props: FaultFormProps) {
  const { value: parts } = loaded
  if (parts === undefined) tryToLoad()
  return parts === undefined ? null : <parts.FaultForm {...props} />
}
