# Proposes updates once a week. Minor and patch updates come together, because each pull request runs all of .ci/run.
version: 2
updates:
  - package-ecosystem: nuget
    directories: ["/", "/.site"]
    schedule:
      interval: weekly
    ignore:
      # Chronik.Client names low versions on purpose: an application with a lower one than ours could not restore.
      - dependency-name: Microsoft.Extensions.Diagnostics.HealthChecks
      - dependency-name: System.IO.Hashing
      # Directory.Packages.props has the reasons for these.
      - dependency-name: MessagePack
      - dependency-name: Microsoft.CodeAnalysis.CSharp
    groups:
      # Akka's packages must have the same version.
      akka:
        patterns: ["Akka*"]
      others:
        update-types: [minor, patch]

  - package-ecosystem: npm
    directory: /tests/console
    schedule:
      interval: weekly
    groups:
      all:
        update-types: [minor, patch]

  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: weekly
    groups:
      all:
        patterns: ["*"]
