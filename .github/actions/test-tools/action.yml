name: Test tools
description: Installs Node, MinIO and Kafka's jars, which .ci/tools.sh cannot install on a runner.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version-file: tests/console/package.json
    - shell: bash
      run: |
        "$CONDA/bin/conda" create --yes --quiet --prefix "$RUNNER_TEMP/minio" --override-channels --channel conda-forge minio-server
        echo "$RUNNER_TEMP/minio/bin" >>"$GITHUB_PATH"
        mvn --batch-mode --quiet --file .ci/kafka-jars.xml dependency:copy-dependencies "-DoutputDirectory=$RUNNER_TEMP/kafka/libs"
        echo "CHRONIK_KAFKA_HOME=$RUNNER_TEMP/kafka" >>"$GITHUB_ENV"
