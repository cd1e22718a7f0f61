import { createHmac } from 'node:crypto'
import type { RequestListener } from 'node:http'
import type { Config } from 'metastore-server/client'
import type { SettingsAndSecrets } from './settings.js'

const listPriceCents = 10_000

function priceFormatOf({ locale, currency }: SettingsAndSecrets): Intl.NumberFormat {
  return new Intl.NumberFormat(locale, { style: 'currency', currency })
}

/** Reading `value` makes no request, so every response uses the current settings. */
export function routes(settings: Config<SettingsAndSecrets>): RequestListener {
  let format = priceFormatOf(settings.value)
  // This throws for a locale such as en_IE, which the schema allows. That halts the rollout.
  settings.on('change', () => {
    format = priceFormatOf(settings.value)
  })

  function quote() {
    const { currency, discountPercent, signingKey } = settings.value
    const cents = Math.round((listPriceCents * (100 - discountPercent)) / 100)
    const hmac = createHmac('sha256', signingKey)
    const signature = hmac.update(`${cents} ${currency}`).digest('hex')
    return { cents, currency, price: format.format(cents / 100), signature }
  }

  // Always 200: the last good settings still serve, and a failing check would take every
  // instance out of the load balancer at once.
  function health() {
    return {
      revision: settings.revision,
      inSync: settings.inSync,
      rejectedKey: settings.error?.key,
    }
  }

  return (request, response) => {
    const send = (status: number, body: object) =>
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body))
    if (request.url === '/quote') send(200, quote())
    else if (request.url === '/health') send(200, health())
    else send(404, { error: 'not found' })
  }
}
