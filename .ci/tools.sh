# shellcheck shell=bash disable=SC2154 # common.sh sets root and work.
# Installs the programs that the second and third tier need. Without root on Debian, the tests of missing programs are skipped with the reason.
if [ "$(id -u)" = 0 ] && command -v apt-get >/dev/null; then
  missing=()
  for program in kcat chromium zip unzip; do command -v "$program" >/dev/null || missing+=("$program"); done
  command -v knotd >/dev/null || missing+=(knot)
  command -v ip >/dev/null || missing+=(iproute2)
  # Tests compile the libraries that make a node ill or starve it.
  { command -v cc >/dev/null && [ -e /usr/include/stdio.h ]; } || missing+=(gcc libc6-dev)
  # The JDK, because tests run Java programs from their source.
  command -v javac >/dev/null || missing+=(default-jdk-headless)
  command -v wine >/dev/null || missing+=(wine wine64)
  /usr/bin/python3 -c 'import kafka' 2>/dev/null || missing+=(python3-kafka)
  if [ ${#missing[@]} -gt 0 ]; then
    { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}"; } \
      >"$work/apt.log" 2>&1 || { tail -3 "$work/apt.log"; failed_steps+=("installing ${missing[*]}"); }
    # The tests start their own DNS server. The package's service would answer for the whole machine.
    if [[ " ${missing[*]} " = *" knot "* ]] && command -v systemctl >/dev/null; then systemctl disable --now knot >/dev/null 2>&1; fi
  fi
  # Extracts the programs, because installing the package would start a service.
  if ! { command -v promtool && command -v prometheus; } >/dev/null; then
    [ ${#missing[@]} -gt 0 ] || apt-get update -qq >"$work/apt.log" 2>&1 || tail -3 "$work/apt.log"
    if (cd "$work" && apt-get download -qq prometheus && dpkg-deb -x prometheus_*.deb prometheus) >"$work/promtool.log" 2>&1; then
      export PATH="$work/prometheus/usr/bin:$PATH"
    else
      tail -1 "$work/promtool.log"
    fi
  fi
fi
if ! { command -v helm && command -v actionlint; } >/dev/null && command -v micromamba >/dev/null; then
  micromamba create -y -q -p "$work/conda" -c conda-forge kubernetes-helm actionlint >"$work/conda.log" 2>&1 || tail -3 "$work/conda.log"
  export PATH="$work/conda/bin:$PATH"
fi
# Only when .ci/lint has a file for them. Last in PATH, because the folder also has a Python.
if grep -q '^python ' <<<"$(.ci/lint --list)" && ! { command -v ruff && command -v mypy; } >/dev/null && command -v micromamba >/dev/null; then
  micromamba create -y -q -p "$work/python" -c conda-forge ruff mypy >"$work/python.log" 2>&1 || tail -3 "$work/python.log"
  export PATH="$PATH:$work/python/bin"
fi
if ! command -v minio >/dev/null && command -v micromamba >/dev/null; then
  micromamba create -y -q -p "$work/minio" -c conda-forge minio-server >"$work/minio.log" 2>&1 || tail -3 "$work/minio.log"
  export PATH="$PATH:$work/minio/bin"
fi
if command -v npm >/dev/null; then
  npm install --silent --no-audit --no-fund --prefix "$work" kafkajs@2.2.4 axe-core@4.14.2 >"$work/npm.log" 2>&1 || tail -3 "$work/npm.log"
  export NODE_PATH="$work/node_modules${NODE_PATH:+:$NODE_PATH}"
  # The tests start Azure's emulator themselves: on loopback, and without telemetry.
  if ! command -v azurite-blob >/dev/null; then
    npm install --silent --no-audit --no-fund --ignore-scripts --prefix "$work/azurite" azurite@3.38.0 >"$work/azurite.log" 2>&1 \
      || failed_steps+=("installing azurite")
    export PATH="$PATH:$work/azurite/node_modules/.bin"
  fi
fi
# The start pages make projects from these templates, without a network. So their packages must be in NuGet's cache.
for template in worker xunit; do
  dotnet new "$template" -o "$work/templates/$template-app" >"$work/templates.log" 2>&1 || tail -3 "$work/templates.log"
done
