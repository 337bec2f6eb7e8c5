# shellcheck shell=bash disable=SC2154 # common.sh sets work.
# The programs that only the third tier needs. tools.sh installs all others.

# GitHub's runners have conda instead of micromamba.
from_conda_forge() { # FOLDER OPTIONS_AND_PACKAGES...
  "$(command -v micromamba || echo "${CONDA:-}/bin/conda")" create -y -q -p "$1" --override-channels -c conda-forge "${@:2}" \
    >"$1.log" 2>&1 || { tail -3 "$1.log"; return 1; }
}

from_debian() { # PACKAGES...
  { apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"; } \
    >"$work/apt.log" 2>&1 || { tail -3 "$work/apt.log"; return 1; }
}

# Native AOT links with gcc. Its compiler is a NuGet package, which is restored here because tests use no network.
install_native_aot() {
  from_debian gcc libc6-dev zlib1g-dev && cp -r tests/programs/Worker "$work/worker" \
    && dotnet restore -v q "$work/worker" --use-current-runtime -p:PublishAot=true -p:NuGetAudit=false && export CHRONIK_NATIVE_AOT=1
}

# First in PATH, so that kubectl has the version of the server.
install_kubernetes() {
  from_conda_forge "$work/kubernetes" kubernetes-server kubernetes-client etcd && mkdir "$work/kubernetes/chosen" \
    && ln -s "$work"/kubernetes/bin/{kube-apiserver,kubectl,etcd} "$work/kubernetes/chosen" \
    && export PATH="$work/kubernetes/chosen:$PATH"
}

# Tests then run the program of this archive in an emulator. OpenSSL comes from conda-forge, because Debian has no cross package of it.
use_arm64_release() { # ARCHIVE
  local arm=$work/arm64
  mkdir "$arm" && tar -xzf "$1" -C "$arm" --strip-components=1 || return
  from_debian qemu-user libc6-arm64-cross libstdc++6-arm64-cross || return
  from_conda_forge "$arm/openssl" --platform linux-aarch64 openssl || return
  cat >"$arm/chronik" <<END
#!/bin/sh
# .NET otherwise writes its code through a second mapping, with which a start in the emulator can crash.
export DOTNET_EnableWriteXorExecute=0
exec qemu-aarch64 -L /usr/aarch64-linux-gnu -E 'LD_LIBRARY_PATH=$arm/openssl/lib' '$arm/program/chronik' "\$@"
END
  chmod +x "$arm/chronik" && export CHRONIK_ARM64_BUILD=$arm/chronik
}
