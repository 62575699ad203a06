// Loads the fault form lazily, so that the first render does not wait for the fault catalogue.

import { signal } from '@preact/signals'
import type { FaultFormProps } from './fault-form.js'
import type { withCatalogue } from './with-catalogue.js'

const soonMs = 3000

export const loaded = signal<typeof withCatalogue | undefined>(undefined)

export async function loadCatalogue(): Promise<void> {
  loaded.value ??= (await import('./with-catalogue.js')).withCatalogue
}

/** A failure to load is ignored, because the basic fault buttons work without the catalogue. */
const tryToLoad = (): void => void loadCatalogue().catch(() => {})
setTimeout(tryToLoad, soonMs) // Preload the code, because the server may have stopped by the time it is needed.

export function MoreFaults(props: FaultFormProps) {
  const { value: parts } = loaded
  if (parts === undefined) tryToLoad()
  return parts === undefined ? null : <parts.FaultForm {...props} />
}
