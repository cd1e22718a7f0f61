import { configurationError } from '../base/errors/errors.js'
import type { Client } from './client.js'
import { connectClient } from './connect.js'
import type { ConnectOptions } from './connect-store.js'
import { readClientFolder } from './connection/client-folder.js'
import { ConnectionSettings } from './connection/connection-settings.js'
import { warn } from './listeners.js'
import { checkOptions } from './values.js'

/** The options of `connect` without `tls`. They take precedence over the variables. */
export type ConnectFromOptions = Omit<ConnectOptions, 'tls'>

const withoutLogin = {
  ETCDCTL_USER: '',
  ETCDCTL_PASSWORD: '',
  ETCDCTL_PASSWORD_FILE: '',
  ETCDCTL_AUTH_JWT_TOKEN: '',
}

/**
 * Like `connect`, with the endpoints and credentials that the command line would use. Each new
 * connection reads the certificate files again, so they can be renewed.
 * @param source The path of a folder from `metastore cert client`, or an environment such as
 *   `process.env` with `ETCDCTL_ENDPOINTS` and the other variables of that folder's `env` file.
 * @throws MetastoreError `configuration-invalid`
 */
export function connectFrom(
  source: string | Readonly<Record<string, string | undefined>>,
  options: ConnectFromOptions = {},
): Client {
  checkOptions(options, 'timeoutMs', 'dialTimeoutMs', 'user', 'password')
  if (!source) {
    throw configurationError(
      `source is ${source === '' ? 'empty' : source}: pass the path of a client folder, or process.env`,
    )
  }
  const env = typeof source === 'string' ? readClientFolder(source) : source
  const settings = new ConnectionSettings(
    options.user === undefined ? env : { ...env, ...withoutLogin },
  )
  // The command line's default would connect a misconfigured service to whatever runs locally.
  if (settings.get('endpoints') === undefined) {
    throw configurationError(
      typeof source === 'string'
        ? `the env file in ${source} does not set ETCDCTL_ENDPOINTS; pass the folder that "metastore cert client USER" wrote`
        : 'ETCDCTL_ENDPOINTS is not set: source the env file of a client folder, or set it to an endpoint such as 127.0.0.1:2379',
    )
  }
  for (const warning of settings.variableWarnings()) warn(warning)
  const given = Object.entries(options).filter(([, value]) => value !== undefined)
  return connectClient(settings.endpoints(), {
    ...settings.connectOptions(),
    ...Object.fromEntries(given),
  })
}
