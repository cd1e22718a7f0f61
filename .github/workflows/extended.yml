name: Extended checks

on:
  schedule:
    - cron: '17 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  extended:
    uses: ./.github/workflows/ci.yml
    with:
      # Each run explores a new seed, and prints it.
      command: METASTORE_TEST_SEED=$(shuf -i 2-999999 -n 1) .ci/extended
      timeout-minutes: 240
