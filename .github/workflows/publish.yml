# A tag such as v0.7.0 becomes a release with all packages, the archives of deploy/release, and the container image for x64. To publish
# them elsewhere, too, set the variables PACKAGE_FEED and IMAGE (with IMAGE_REGISTRY, unless it is Docker's default) and the secrets below.
name: Publish

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  tag:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: .ci/check-tag "$GITHUB_REF_NAME"

  test:
    needs: tag
    uses: ./.github/workflows/test.yml

  nightly:
    needs: tag
    uses: ./.github/workflows/nightly.yml

  publish:
    needs: [test, nightly]
    runs-on: ubuntu-latest
    permissions:
      contents: write # To create the release.
    env:
      PACKAGE_FEED: ${{ vars.PACKAGE_FEED }}
      IMAGE: ${{ vars.IMAGE }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-dotnet@v5
        with:
          global-json-file: global.json
      - run: dotnet pack src/packages.slnf -o packages
      - run: deploy/release packages
      - run: |
          docker build -f deploy/compose/Dockerfile -t "chronik:${GITHUB_REF_NAME#v}" .
          docker save "chronik:${GITHUB_REF_NAME#v}" | gzip >packages/chronik-image-linux-x64.tar.gz
      # Scripts may ask for the files under their names without a system.
      - run: |
          cp packages/chronik-image-linux-x64.tar.gz packages/chronik-image.tar.gz
          for file in packages/chronik-[0-9]*-linux-x64.tar.gz; do cp "$file" "${file%-linux-x64.tar.gz}.tar.gz"; done
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --generate-notes packages/*
        env:
          GH_TOKEN: ${{ github.token }}
      - if: env.PACKAGE_FEED != ''
        run: dotnet nuget push 'packages/*.nupkg' --source "$PACKAGE_FEED" --api-key "$KEY" --skip-duplicate
        env:
          KEY: ${{ secrets.PACKAGE_FEED_KEY }}
      - if: env.IMAGE != ''
        run: |
          docker login --username "$NAME" --password-stdin ${REGISTRY:+"$REGISTRY"} <<<"$PASSWORD"
          docker tag "chronik:${GITHUB_REF_NAME#v}" "$IMAGE:${GITHUB_REF_NAME#v}"
          docker push "$IMAGE:${GITHUB_REF_NAME#v}"
        env:
          REGISTRY: ${{ vars.IMAGE_REGISTRY }}
          NAME: ${{ secrets.IMAGE_USER }}
          PASSWORD: ${{ secrets.IMAGE_PASSWORD }}
