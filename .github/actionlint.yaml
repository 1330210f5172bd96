# GitHub hosts this runner, but actionlint v1.7.12 predates its label.
self-hosted-runner:
  labels: [ubuntu-26.04]
