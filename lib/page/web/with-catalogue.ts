// With the catalogue: all of the page that needs the catalogue of faults. It is loaded after the first picture (more-faults.tsx).

import { spelling } from '../playground/index.js'
import { FaultForm } from './fault-form.js'

export const withCatalogue = { FaultForm, spelling }
