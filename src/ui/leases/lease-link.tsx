import { formatId } from '../base/format.js'
import { linkToKey } from '../base/route.js'

export function LeaseLink({ id }: { readonly id: string }) {
  return <a href={linkToKey(formatId(id), 'leases')}>{`lease ${formatId(id)}`}</a>
}

/** Returns the decimal ID in a link, or undefined if it has none. */
export function linkedLeaseId(hex: string | undefined): string | undefined {
  if (hex === undefined || !/^[\da-f]{1,16}$/i.test(hex)) return undefined
  return String(BigInt.asIntN(64, BigInt(`0x${hex}`)))
}
