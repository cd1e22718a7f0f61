import { expect, test } from 'vitest'
import { z } from 'zod'
import { SettingsFile } from '../src/settings.js'

test('settings.schema.json matches the schema in the code', async () => {
  const schema = `${JSON.stringify(z.toJSONSchema(SettingsFile), null, 2)}\n`
  await expect(schema).toMatchFileSnapshot('../settings.schema.json')
})
