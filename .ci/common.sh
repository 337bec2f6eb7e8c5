# shellcheck shell=bash
# What .ci/run and .ci/nightly share: steps, test runs, release builds and the report.
set -uo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.." || exit
root=$PWD
export DOTNET_CLI_TELEMETRY_OPTOUT=1 DOTNET_NOLOGO=1
# Hundreds of short .NET processes follow, which mostly compile their own code. These make that cheaper.
export DOTNET_EnableWriteXorExecute=0
set -a
# shellcheck source=.ci/jit.env
source .ci/jit.env
set +a
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
results=$root/TestResults/$(basename "$0")
rm -rf "$results"
failed_steps=()
run_limit=3600

say() { printf '\n== %s (%ss)\n' "$1" "$SECONDS"; }

step() { # NAME COMMAND...
  say "$1"
  "${@:2}" || failed_steps+=("$1")
}

give_up() { # REASON
  printf 'FAILED: %s\n0 passed, 1 failed\n' "$1"
  exit 1
}

# A test that hangs is named and ended after the limit, and a whole run after run_limit seconds, so that a result always comes.
run_tests() { # LIMIT OPTIONS...
  timeout -k 30 "$run_limit" dotnet test -c Release --nologo -v q --logger trx --results-directory "$results" \
    --blame-hang-timeout "$1" --blame-hang-dump-type none "${@:2}"
}

# Builds the solution while the programs for the tests are installed. Without a build no test can run, so a failure ends the script.
build_and_install_tools() {
  say 'tools'
  dotnet build -c Release -v q >"$work/build.log" 2>&1 &
  local build=$!
  # shellcheck source=.ci/tools.sh
  source .ci/tools.sh
  say 'build'
  wait "$build" && return
  cat "$work/build.log"
  give_up build
}

# Prints this machine's runtime identifier, such as linux-x64.
this_system() { dotnet msbuild src/Chronik.Server -getProperty:NETCoreSdkPortableRuntimeIdentifier; }

# Tests of processes then run the program of a Linux release.
use_linux_release() { # ARCHIVE
  mkdir "$work/linux" && tar -xzf "$1" -C "$work/linux" --strip-components=1 && export CHRONIK_BUILD=$work/linux/program/chronik
}

# Tests under Wine then run the program of a Windows release, and a program that uses Chronik.Testing.
use_windows_release() { # ARCHIVE
  mkdir "$work/windows" && unzip -q "$1" -d "$work/windows" && mv "$work"/windows/chronik-*/program "$work/windows/chronik" \
    && dotnet publish -c Release -v q --runtime win-x64 --self-contained -p:PublishReadyToRun=false -o "$work/windows/hosted" \
      tests/Chronik.Windows.Probe \
    && export CHRONIK_WINDOWS_BUILD=$work/windows
}

# Prints the results of all test runs. The last line is "N passed, N failed"; the exit code is 0 when none has failed.
report() { # [--fail-on-skip]
  local tests=$work/tests.xml passed failed
  # One line for each test.
  cat "$results"/*.trx | tr '\r\n' '  ' | sed 's/<UnitTestResult /\n&/g; s/<\/Results>/\n/g' | grep '^<UnitTestResult ' >"$tests"
  say 'the 20 slowest tests'
  sed -nE 's/^[^>]* testName="([^"]*)"[^>]* duration="([0-9]+):([0-9]+):([0-9.]+)".*/\2 \3 \4 \1/p' "$tests" \
    | awk '{ seconds = $1 * 3600 + $2 * 60 + $3; $1 = $2 = $3 = ""; printf "%6.1f s %s\n", seconds, substr($0, 4, 170) }' \
    | sort -rn | sed -n '1,20s/&quot;/"/g;1,20p'
  say "done; the result files are in ${results#"$root"/}"
  # Failures come last, because callers may keep only the last lines.
  outcome() { grep -E "^[^>]* outcome=\"($1)\"" "$tests"; }
  outcome NotExecuted | sed -E 's/^[^>]* testName="([^"]*)".*<Message>([^<]{0,200}).*/skipped: \1: \2/'
  outcome Failed | sed -E 's/^[^>]* testName="([^"]*)".*<Message>([^<]{0,900}).*/FAILED: \1: \2/'
  if [ "${1:-}" = --fail-on-skip ] && outcome NotExecuted >/dev/null; then failed_steps+=('tests were skipped'); fi
  [ ${#failed_steps[@]} = 0 ] || printf 'FAILED: %s\n' "${failed_steps[@]}"
  passed=$(outcome Passed | wc -l) failed=$(outcome Failed | wc -l)
  # A step can also fail without a failed test: a release build, a linter, a crashed test host.
  [ "$failed" -gt 0 ] || failed=${#failed_steps[@]}
  echo "$passed passed, $failed failed"
  [ "$failed" = 0 ] && [ "$passed" -gt 0 ]
}
