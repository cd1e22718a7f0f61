import { connect } from 'metastore-server/client'

async function main() {
  const client = connect(process.argv[2])
  await client.put('greeting', 'hello')
  console.log(await client.get('greeting'))
  await client.close()
}

void main()
