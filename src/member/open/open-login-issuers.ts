import { configurationError } from '../../base/errors/errors.js'
import { IssuerKeys, type LoginIssuer } from '../../store/index.js'
import { loginKeyProblems } from '../report/local-problems.js'
import type { IdentifiedStartup } from '../startup.js'

/**
 * Starts loading each issuer's keys. Waits for files, but not for URLs: a member must start while
 * an issuer is down.
 * @throws MetastoreError `configuration-invalid` for an unusable key file
 */
export async function openLoginIssuers({
  configuration,
  cleanup,
  problems,
  environment: { clock, logger, readKeySet },
}: IdentifiedStartup): Promise<LoginIssuer[]> {
  if (readKeySet === undefined) return []
  const issuers: LoginIssuer[] = []
  for (const { issuer, audience, source } of configuration.loginIssuers) {
    const isFile = 'path' in source
    const keys = new IssuerKeys({
      read: (signal) => readKeySet(source, signal),
      isFile,
      clock,
      logger: logger.with({ issuer }),
    })
    cleanup.defer(() => keys.close())
    issuers.push({ issuer, audience, keys })
    const loading = keys.load()
    if (!isFile) continue
    await loading
    if (keys.failure === undefined) continue
    throw configurationError(`--login-issuer: jwks-file ${source.path}: ${keys.failure.reason}`)
  }
  problems.register(() => loginKeyProblems(configuration.name, issuers))
  return issuers
}
