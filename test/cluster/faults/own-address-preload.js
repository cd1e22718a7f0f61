// Preloaded into a member: gives it a distinct source address, so that the peer proxies can
// identify the sender.
import { Socket } from 'node:net'

const localAddress = process.env.METASTORE_TEST_ADDRESS
const { connect } = Socket.prototype

Socket.prototype.connect = function (...args) {
  const options = Array.isArray(args[0]) ? args[0][0] : args[0]
  if (typeof options === 'object' && options.port !== undefined)
    options.localAddress ??= localAddress
  return connect.apply(this, args)
}
