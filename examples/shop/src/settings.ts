import { z } from 'zod'

/** Not strict, so that a new setting can be deployed before the code that reads it. */
export const Settings = z.object({
  currency: z.enum(['EUR', 'USD']),
  discountPercent: z.int().min(0).max(50),
  invoiceIntervalSeconds: z.int().min(1).max(86_400),
  locale: z.string(),
})
export type Settings = z.infer<typeof Settings>

export const SettingsAndSecrets = Settings.extend({ signingKey: z.string().min(16) })
export type SettingsAndSecrets = z.infer<typeof SettingsAndSecrets>

export const Environment = z.enum(['staging', 'production'])
export type Environment = z.infer<typeof Environment>

/** The shape of settings.yaml. `npm test -- --update` writes it to settings.schema.json. */
export const SettingsFile = z.object({
  defaults: Settings,
  // YAML reads a layer without settings as null.
  staging: Settings.partial().nullish(),
  production: Settings.partial().nullish(),
})
