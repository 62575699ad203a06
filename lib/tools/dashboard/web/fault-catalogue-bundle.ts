// Groups the code that needs the fault catalogue, so that `lazy-fault-form.tsx` can load it after the first render.

import { actionCodec } from '../playground/index.js'
import { FaultForm } from './fault-form.js'

export const faultCatalogueBundle = { FaultForm, spelling: actionCodec }
