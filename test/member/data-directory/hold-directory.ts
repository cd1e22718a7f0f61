import { install } from '../../../src/member/data-directory/install.js'
import { systemDisk } from '../../../src/system/disk.js'

/** Creates the given data directory, reports that it has, and keeps running. */
const [dataDirectory = ''] = process.argv.slice(2)
const engine = 'memory'
await install(
  { disk: systemDisk, dataDirectory, walDirectory: undefined, engine },
  { engine, clusterId: 1n, memberId: 2n, name: 'one', initialMembers: [] },
)
process.stdout.write('held\n')
setInterval(() => {}, 60_000)
