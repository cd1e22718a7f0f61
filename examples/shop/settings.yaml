# yaml-language-server: $schema=settings.schema.json

defaults:
  currency: EUR
  discountPercent: 0
  invoiceIntervalSeconds: 60
  locale: en-IE

# Each environment overrides the defaults. Try a value in staging, then move it.
staging:
  discountPercent: 20

production:
  discountPercent: 5
