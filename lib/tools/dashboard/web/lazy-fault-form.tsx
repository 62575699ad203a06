// Loads the fault form lazily, so that the first render does not wait for the fault catalogue.

import { signal } from '@preact/signals'
import type { faultCatalogueBundle } from './fault-catalogue-bundle.js'
import type { FaultFormProps } from './fault-form.js'

const preloadDelayMs = 3000

export const loadedCatalogue = signal<typeof faultCatalogueBundle | undefined>(undefined)

export async function loadCatalogue(): Promise<void> {
  loadedCatalogue.value ??= (await import('./fault-catalogue-bundle.js')).faultCatalogueBundle
}

/** A failure to load is ignored, because the basic fault buttons work without the catalogue. */
const tryToLoad = (): void => void loadCatalogue().catch(() => {})
setTimeout(tryToLoad, preloadDelayMs) // Preload the code, because the server may have stopped by the time it is needed.

export function LazyFaultForm(props: FaultFormProps) {
  const { value: bundle } = loadedCatalogue
  if (bundle === undefined) tryToLoad()
  return bundle === undefined ? null : <bundle.FaultForm {...props} />
}
