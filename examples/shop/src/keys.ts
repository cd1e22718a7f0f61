import type { Environment } from './settings.js'

/** Every key that the service uses. scripts/create-users.sh grants access to these and no others. */
export function keysOf(environment: Environment) {
  return {
    settings: ['shop/settings/defaults/', `shop/settings/${environment}/`] as const,
    secrets: `shop/secrets/${environment}/`,
    instances: `shop/instances/${environment}/`,
    invoiceElection: `shop/locks/${environment}/invoices`,
    lastInvoiceRun: `shop/state/${environment}/last-invoice-run`,
    addresses: `shop/state/${environment}/addresses/`,
  }
}

export type Keys = ReturnType<typeof keysOf>
