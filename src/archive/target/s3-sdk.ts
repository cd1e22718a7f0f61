import { createRequire } from 'node:module'
import { join } from 'node:path'
import type * as S3 from '@aws-sdk/client-s3'
import { configurationError } from '../../base/errors/errors.js'
import { isOlder } from '../../base/version.js'

export type S3Sdk = typeof S3

const sdkName = '@aws-sdk/client-s3'
/** Checked here, because a peer range would stop projects with an older SDK from installing metastore. */
const minSdkVersion = '3.1194.0'

/**
 * Loads the optional SDK from beside this package or, under npx, from npm's global packages. Never
 * from the working directory, whose code the user may not trust.
 */
export function loadS3Sdk(): S3Sdk {
  const require = createRequire(import.meta.url)
  const prefix = process.env.npm_config_global_prefix
  const global = prefix ? ['lib', '.'].map((lib) => join(prefix, lib, 'node_modules', sdkName)) : []
  for (const specifier of [sdkName, ...global]) {
    try {
      require.resolve(specifier)
    } catch {
      continue
    }
    const { version } = require(`${specifier}/package.json`)
    if (!isOlder(version, minSdkVersion)) return require(specifier)
    throw configurationError(
      `S3 URLs need ${sdkName} ${minSdkVersion} or later, but ${version} is installed`,
    )
  }
  throw configurationError(
    `S3 URLs need the AWS SDK: run "npm install ${sdkName}" in the project that has metastore, or add --global if metastore is installed globally or run with npx`,
  )
}
