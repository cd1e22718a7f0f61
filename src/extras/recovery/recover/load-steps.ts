import { lazy } from '../../../base/async/lazy.js'

export const loadRecovery = lazy(() => import('./member-steps.js'))
