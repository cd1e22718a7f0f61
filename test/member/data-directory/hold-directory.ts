import { DataDirectory } from '../../../src/member/data-directory/data-directory.js'
import { systemDisk } from '../../../src/member/system/disk.js'

/** Opens the given data directory, reports that it has, and keeps running. */
const [dataDirectory = ''] = process.argv.slice(2)
await DataDirectory.open({
  disk: systemDisk,
  dataDirectory,
  walDirectory: undefined,
  configured: {
    identity: {
      engine: 'memory',
      clusterId: 1n,
      memberId: 2n,
      name: 'one',
      initialMembers: [{ id: 2n, name: 'one', peerUrls: ['http://one:1'] }],
    },
    source: undefined,
  },
})
process.stdout.write('held\n')
setInterval(() => {}, 60_000)
