// Only for the tests of 0.6.0, which cannot be changed. They call these private methods without a caller.
import { program } from '../../../src/base/caller.js'
import { AuthService } from '../../../src/store/auth/auth-service.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'

function supplyCaller(prototype: object, optionsIndex: number, names: string): void {
  for (const name of names.split(' ')) {
    const original = prototype[name]
    prototype[name] = function (...args) {
      const options = args[optionsIndex]
      args[optionsIndex] = { ...options, caller: options?.caller ?? program }
      return original.apply(this, args)
    }
  }
}

supplyCaller(ReplicatedStore.prototype, 1, 'range put deleteRange watch leaseGrant leaseRevoke')
supplyCaller(AuthService.prototype, 1, 'change authenticate')
supplyCaller(AuthService.prototype, 0, 'status')
