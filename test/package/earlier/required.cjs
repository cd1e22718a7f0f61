const { Metastore } = require('metastore')

Metastore.create().then(async (server) => {
  const { header } = await server.store.put({ key: Buffer.from('a'), value: Buffer.from('b') })
  await server.close()
  console.log(header.revision)
})
