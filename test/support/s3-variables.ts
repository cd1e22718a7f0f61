import { devNull } from 'node:os'

export const testCredentials = { accessKeyId: 'TESTACCESSKEY', secretAccessKey: 'test-secret-key' }

/**
 * The variables for an S3 server on loopback. They override the machine's own AWS settings, so that
 * no request goes anywhere else.
 */
export function s3Variables(endpoint: string): Record<string, string> {
  const inherited = Object.keys(process.env).filter((name) => name.startsWith('AWS_'))
  return {
    ...Object.fromEntries(inherited.map((name) => [name, ''])),
    AWS_ENDPOINT_URL: endpoint,
    AWS_ACCESS_KEY_ID: testCredentials.accessKeyId,
    AWS_SECRET_ACCESS_KEY: testCredentials.secretAccessKey,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  }
}
