import { listenUrls } from '../syntax/urls.js'
import { durationOrZero, emptyOr } from '../syntax/values.js'
import { SettingGroup } from './setting.js'

const connections = new SettingGroup('Connections:')

function keepalive(defaultText: string, description: string) {
  return connections.setting({
    placeholder: '<duration>',
    description,
    defaultText,
    schema: durationOrZero('must be a duration such as 20s or 2h'),
    fileNumberUnit: 'ns',
  })
}

/** Settings for listening sockets and their connections, by flag name. */
export const listenerSettings = {
  'listen-client-http-urls': connections.setting({
    placeholder: '<urls>',
    description:
      'Comma-separated URLs that serve only HTTP; if set, --listen-client-urls serves only gRPC',
    defaultText: '',
    defaultNote: 'none',
    schema: emptyOr(listenUrls()),
  }),
  'grpc-keepalive-interval': keepalive(
    '2h',
    'Idle time after which a client is pinged, at least 1s; 0s selects the default interval and timeout',
  ),
  'grpc-keepalive-timeout': keepalive(
    '20s',
    'Time to wait for the reply to a ping before closing the connection; 0s selects the default interval and timeout',
  ),
  'grpc-keepalive-min-time': {
    ...keepalive(
      '0s',
      'Disconnect clients that keep sending pings at shorter intervals, or without an open request; 0s allows such pings',
    ),
    field: 'minPingIntervalMs',
  },
  'socket-reuse-port': connections.boolean(
    false,
    'Set SO_REUSEPORT, so that other processes can listen on the same ports; requires Linux or FreeBSD',
    { field: 'reusesPorts' },
  ),
} as const
