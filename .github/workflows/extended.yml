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
      # All jobs share the seed: the run's number times 100,000. Re-running a job repeats its seeds.
      command: METASTORE_TEST_SEED=${{ github.run_number }}00000 METASTORE_SIM_MINUTES=60 .ci/extended
      timeout-minutes: 120
