import { describe, expect, test } from 'vitest'
import { fromFile, rejection } from './invoke.js'

describe('reports the problem and its origin in one line', () => {
  const urlForm = 'must be URLs of the form http://host:port, separated by commas'
  const nameRule = 'must not be empty or contain a comma or an equals sign'
  const unsupported = 'this etcd setting is not supported by metastore'

  test.each([
    ['--nam x', '--nam: unknown flag (did you mean --name?)'],
    ...[
      '',
      ' --listen-client-urls https://localhost:1 --cert-file c --key-file k',
      ' --cert-file c --key-file k --trusted-ca-file ca',
    ].map((flags) => [
      `--login-without-client-cert${flags}`,
      '--login-without-client-cert: requires an https client URL with --trusted-ca-file',
    ]),
    [
      '--login-without-client-cert --listen-client-urls https://localhost:1 --cert-file c --key-file k --trusted-ca-file ca --grpc-server grpc-js',
      '--login-without-client-cert: cannot be used with --grpc-server grpc-js, which does not limit requests before a login',
    ],
    ['--zzz=3', '--zzz: unknown flag'],
    ['-x', '-x: unknown flag'],
    ['--experimental-anything x', '--experimental-anything: unknown flag'],
    ['--config etcd.yaml', '--config: unknown flag (did you mean --config-file?)'],
    ['gte a --prefix', '"gte": unknown command (did you mean get?)'],
    [
      '--host a',
      '--host: unknown flag (to set the address, use --listen-client-urls http://localhost:2379)',
    ],
    ['--name', '--name: requires a value'],
    ['--name=', `--name: ${nameRule}, not ""`],
    ['--name a=b', `--name: ${nameRule}, not "a=b"`],
    ['--engine disk', '--engine: must be one of memory, level, not "disk"'],
    [
      '--log-level verbose',
      '--log-level: must be one of debug, info, warn, error, panic, fatal, not "verbose"',
    ],
    [
      '--backup-directory s3://',
      "--backup-directory: invalid S3 URL: expected s3://BUCKET/PREFIX; a server's address belongs in AWS_ENDPOINT_URL",
    ],
    [
      '--backup-directory gs://bucket --backup-continuous',
      '--backup-directory: unsupported URL: expected a directory or s3://BUCKET/PREFIX',
    ],
    ['--log-format xml', '--log-format: must be one of json, console, not "xml"'],
    ['--max-txn-ops -5', '--max-txn-ops: must be an integer from 1 to 1000000, not "-5"'],
    [
      '--auto-compaction-mode hourly',
      '--auto-compaction-mode: must be one of periodic, revision, not "hourly"',
    ],
    ...['-1', '1.5', 'abc'].map((text) => [
      `--auto-compaction-retention=${text}`,
      '--auto-compaction-retention: must be a duration, such as 30m or 8h, or a whole number of ' +
        `hours, not "${text}"`,
    ]),
    [
      '--auto-compaction-mode revision --auto-compaction-retention 1k',
      '--auto-compaction-retention: must be an integer from 0 to 9007199254740991, not "1k"',
    ],
    ...[
      ['LeaseCheckpoint', 'must be of the form Gate=true,Gate=false'],
      ['LeaseCheckpoint=yes', 'must be of the form Gate=true,Gate=false'],
      ['=true', 'must be of the form Gate=true,Gate=false'],
      ['LeaseCheckpointPersist=true', 'LeaseCheckpointPersist requires LeaseCheckpoint=true'],
    ].map(([text, problem]) => [
      `--feature-gates ${text}`,
      `--feature-gates: ${problem}, not "${text}"`,
    ]),
    [
      '--max-request-bytes 1k',
      '--max-request-bytes: must be an integer from 1 to 1073741824, not "1k"',
    ],
    ...['1G', '1.5', '', '99999999999999999999'].map((text) => [
      `--quota-backend-bytes=${text}`,
      `--quota-backend-bytes: must be an integer no greater than 9007199254740991, not "${text}"`,
    ]),
    ['--quota-alarm-clears=no', '--quota-alarm-clears: must be true or false, not "no"'],
    [
      '--max-concurrent-streams 4294967296',
      '--max-concurrent-streams: must be an integer from 1 to 4294967295, not "4294967296"',
    ],
    [
      '--heartbeat-interval 0.5',
      '--heartbeat-interval: must be an integer from 1 to 10000, not "0.5"',
    ],
    [
      '--election-timeout 50001',
      '--election-timeout: must be an integer from 1 to 50000, not "50001"',
    ],
    [
      '--election-timeout 499',
      '--election-timeout: must be at least 5 times the heartbeat interval of 100 ms, not 499 ms',
    ],
    ...['5', '1d', ''].map((text) => [
      `--watch-progress-notify-interval=${text}`,
      '--watch-progress-notify-interval: must be a positive duration, such as 10m, 90s or ' +
        `1h30m, not "${text}"`,
    ]),
    ...[
      ',',
      'localhost:1',
      'http://localhost',
      'http://localhost:1/',
      'http://localhost:65536',
    ].map((text) => [
      `--listen-client-urls=${text}`,
      `--listen-client-urls: ${urlForm}, not "${text}"`,
    ]),
    [
      '--listen-client-urls http://example.com:1',
      '--listen-client-urls: must use an IP address or localhost as the host, not ' +
        '"http://example.com:1"',
    ],
    [
      '--listen-client-urls unixs://x:1',
      '--listen-client-urls: unixs://x:1 requires --cert-file and --key-file',
    ],
    ['--listen-client-urls unix://', `--listen-client-urls: ${urlForm}, not "unix://"`],
    [
      '--listen-client-http-urls http://localhost:2379',
      '--listen-client-http-urls: http://localhost:2379 is also in --listen-client-urls; use a different port',
    ],
    [
      '--initial-advertise-peer-urls http://:1',
      '--initial-advertise-peer-urls: must have a host in every URL, not "http://:1"',
    ],
    [
      '--initial-cluster-state joining',
      '--initial-cluster-state: must be one of new, existing, not "joining"',
    ],
    [
      '--initial-cluster x=http://localhost:2380',
      '--initial-cluster: couldn\'t find local name "default" in the initial cluster ' +
        'configuration, in "x=http://localhost:2380"',
    ],
    [
      '--initial-cluster default=http://x:1',
      '--initial-cluster: --initial-cluster has default=http://x:1 but missing from ' +
        '--initial-advertise-peer-urls=http://localhost:2380, in "default=http://x:1"',
    ],
    [
      '--initial-cluster default=http://x:1 --initial-advertise-peer-urls http://x:1,http://y:2',
      '--initial-cluster: --initial-advertise-peer-urls has http://y:2 but missing from ' +
        '--initial-cluster=default=http://x:1, in "default=http://x:1"',
    ],
    ...['b', 'default'].map((name) => [
      `--initial-cluster default=http://localhost:2380,${name}=http://localhost:2380`,
      '--initial-cluster: initial cluster has duplicate url http://localhost:2380, in ' +
        `"default=http://localhost:2380,${name}=http://localhost:2380"`,
    ]),
    ...['http://:1', 'http://b:0'].map((url) => [
      `--initial-cluster default=http://localhost:2380,b=${url}`,
      '--initial-cluster: must have a host and a port in every URL, in ' +
        `"default=http://localhost:2380,b=${url}"`,
    ]),
    [
      '--initial-cluster default=http://localhost:2380,b=',
      `--initial-cluster: ${urlForm}, in "default=http://localhost:2380,b="`,
    ],
    [
      '--initial-election-tick-advance=maybe',
      '--initial-election-tick-advance: must be true or false, not "maybe"',
    ],
    [
      '--listen-peer-urls http://example.com:1',
      '--listen-peer-urls: must use an IP address or localhost as the host, not ' +
        '"http://example.com:1"',
    ],
    [
      '--wait-cluster-ready-timeout 5',
      '--wait-cluster-ready-timeout: must be a positive duration, such as 10m, 90s or 1h30m, ' +
        'not "5"',
    ],
    [
      '--initial-cluster nonsense',
      '--initial-cluster: must be of the form name=http://host:port, in "nonsense"',
    ],
    ['--config-file missing.yaml', '--config-file missing.yaml: cannot be read: no such file'],
    ['--log-outputs a,,b', '--log-outputs: must be stderr, stdout or a file path, not "a,,b"'],
    ['--auth-token x', '--auth-token: must begin with simple or jwt'],
    ['--auth-token jwt', '--auth-token: must have a sign-method, such as sign-method=RS256'],
    [
      '--auth-token jwt,sign-method=ES256,key',
      '--auth-token: must have options of the form name=value, where name is one of sign-method, pub-key, ' +
        'priv-key, ttl',
    ],
    ['--auth-token jwt,ttl=1m,ttl=2m', '--auth-token: must not repeat ttl'],
    [
      '--auth-token jwt,sign-method=ES256,ttl=5',
      '--auth-token: must have a ttl such as 5m, 90s or 1h30m',
    ],
    [
      '--enable-log-rotation --log-rotation-config-json {"maxage":"1d"}',
      '--log-rotation-config-json: "maxage" must be an integer',
    ],
    [
      '--peer-cert-file c --peer-key-file k --peer-client-cert-file d',
      '--peer-client-cert-file: requires --peer-client-key-file',
    ],
  ])('%s', (line, message) => {
    expect(rejection({ words: (line as string).split(' ') })).toBe(message)
  })

  const gap = 'would accept connections without a certificate despite'
  const identity = '--cert-file c --key-file k'
  const secure = '--listen-client-urls https://127.0.0.1:1'
  test.each([
    [secure, '--listen-client-urls: https://127.0.0.1:1 requires --cert-file and --key-file'],
    [`${secure} --cert-file c`, '--cert-file: requires --key-file'],
    [`${secure} --key-file k`, '--key-file: requires --cert-file'],
    [
      `${secure} ${identity} --client-cert-auth --client-crl-file x`,
      '--client-crl-file: requires --trusted-ca-file to verify certificates',
    ],
    ...['0.0.0.0', '[::]', '10.0.0.1', '[::ffff:10.0.0.1]'].map((host) => [
      `${secure},http://127.0.0.1:2,http://${host}:3 ${identity} --trusted-ca-file ca`,
      `--listen-client-urls: http://${host}:3 ${gap} --trusted-ca-file; use https`,
    ]),
    [
      '--listen-client-urls http://0.0.0.0:1 --client-cert-auth',
      `--listen-client-urls: http://0.0.0.0:1 ${gap} --client-cert-auth; use https`,
    ],
    ...['client-crl-file', 'client-cert-allowed-hostname'].map((flag) => [
      `--listen-client-urls https://0.0.0.0:1 ${identity} --${flag} x`,
      `--listen-client-urls: https://0.0.0.0:1 ${gap} --${flag}; set --trusted-ca-file`,
    ]),
    [
      '--listen-client-urls https://0.0.0.0:1 --auto-tls --client-cert-auth',
      `--listen-client-urls: https://0.0.0.0:1 ${gap} --client-cert-auth; set --cert-file and --key-file instead of --auto-tls`,
    ],
    [
      '--listen-peer-urls https://127.0.0.1:1',
      '--listen-peer-urls: https://127.0.0.1:1 requires --peer-cert-file and --peer-key-file',
    ],
    [
      '--listen-peer-urls https://127.0.0.1:1,http://0.0.0.0:2 --peer-cert-file c ' +
        '--peer-key-file k --peer-trusted-ca-file ca',
      '--listen-peer-urls: http://0.0.0.0:2 would accept connections without a certificate despite ' +
        '--peer-trusted-ca-file; use https',
    ],
    [
      `${secure} ${identity} --tls-min-version TLS1.3 --tls-max-version TLS1.2`,
      '--tls-max-version: must not be lower than --tls-min-version TLS1.3',
    ],
    [
      `${secure} ${identity} --tls-min-version TLS1.3 --cipher-suites TLS_AES_128_GCM_SHA256`,
      '--cipher-suites: applies only to TLS1.2, which --tls-min-version excludes',
    ],
    ['--tls-min-version TLS1.1', '--tls-min-version: must be one of TLS1.2, TLS1.3, not "TLS1.1"'],
    ['--cipher-suites TLS_NO', '--cipher-suites: TLS_NO is not a cipher suite, not "TLS_NO"'],
  ])('TLS: %s', (line, message) => {
    expect(rejection({ words: (line as string).split(' ') })).toBe(message)
  })

  test('npm start without --, which passes only the values', () => {
    const environment = { npm_lifecycle_event: 'start' }
    expect(rejection({ words: ['one'], environment })).toBe(
      '"one": unexpected argument (with npm start, put -- before the flags)',
    )
  })

  test('names the environment variable', () => {
    expect(rejection({ environment: { ETCD_MAX_TXN_OPS: 'x' } })).toBe(
      'ETCD_MAX_TXN_OPS: must be an integer from 1 to 1000000, not "x"',
    )
    expect(rejection({ environment: { ETCD_PROXY: 'on' } })).toContain(`ETCD_PROXY: ${unsupported}`)
    expect(rejection({ environment: { ETCD_CONFIG_FILE: 'x' } })).toBe(
      'ETCD_CONFIG_FILE x: cannot be read: no such file',
    )
  })

  test.each([
    ['engine: disk', 'engine in etcd.yaml: must be one of memory, level, not "disk"'],
    ['name: [a]', 'name in etcd.yaml: must be a single value'],
    [
      'nam: a',
      '--config-file etcd.yaml: contains no known setting; its first key is nam (did you mean name?)',
    ],
    [
      'discovery-srv: a\ninitial-cluster: default=http://a:1',
      'discovery-srv in etcd.yaml: multiple discovery or bootstrap flags are set; remove either this or --initial-cluster',
    ],
    [
      'peer-transport-security:\n  cert-file: x',
      'peer-transport-security.cert-file in etcd.yaml: requires --peer-key-file',
    ],
    ['- name', '--config-file etcd.yaml: must contain settings of the form "name: value"'],
    [
      'name: a\nname',
      '--config-file etcd.yaml: invalid YAML at line 2, column 1: Implicit map keys need to be followed by map values',
    ],
  ])('in a file: %s', (file, message) => {
    expect(rejection({ words: fromFile, file })).toBe(message)
  })

  test('a value with a line break still produces one line', () => {
    expect(rejection({ words: ['--engine', 'a\nb'] })).toBe(
      '--engine: must be one of memory, level, not "a\\nb"',
    )
  })
})
