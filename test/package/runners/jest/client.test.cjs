const { connect } = require('metastore-server/client')

test('the client works without the server module', async () => {
  const client = connect(process.env.METASTORE_ENDPOINTS)
  expect(await client.campaign('alone', 'me', () => client.leader('alone'))).toBe('me')
  expect(typeof Symbol.asyncDispose).toBe('symbol')
  await client[Symbol.asyncDispose]()
})
