name: Test tools
description: Installs moto and Kafka's jars, which .ci/tools.sh cannot install on a runner.

runs:
  using: composite
  steps:
    - shell: bash
      run: |
        pipx install 'moto[server]'
        mvn --batch-mode --quiet --file .ci/kafka-jars.xml dependency:copy-dependencies "-DoutputDirectory=$RUNNER_TEMP/kafka/libs"
        echo "CHRONIK_KAFKA_HOME=$RUNNER_TEMP/kafka" >>"$GITHUB_ENV"
