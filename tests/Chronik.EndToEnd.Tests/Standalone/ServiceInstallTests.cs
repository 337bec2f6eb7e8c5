namespace Chronik.EndToEnd.Tests.Standalone;

/// <summary>The script that installs the service. It works below a folder here, and stand-ins play systemd and the broker.</summary>
[Trait("Tier", "2")]
public sealed class ServiceInstallTests : IDisposable
{
    /// <summary>A service that runs, with a file of variables from `systemctl edit`. Its state after the start is in a variable.</summary>
    private const string Machine = """
        id() { echo 0; }
        getent() { :; }
        chown() { :; }
        chgrp() { echo "chgrp $*" >>"$ROOT/calls"; }
        systemd-run() { echo "systemd-run $*" >>"$ROOT/calls"; [ "$STATE" != unreadable ]; }
        sleep() { :; }
        journalctl() { [ "$STATE $OUTPUT" != "active journal" ] || echo 'chronik ready: kafka'; }
        systemctl() {
            case $* in
                is-active*) echo active ;;
                *=User*|*=Group*) echo broker ;;
                *=EnvironmentFiles*) printf '%s\n' '/a/secrets (ignore_errors=no)' '/a/more (ignore_errors=yes)' ;;
                *=ActiveState*) echo "$STATE" ;;
                *=StandardOutput*) echo "$OUTPUT" ;;
                *=WorkingDirectory*) echo '!/a/work' ;;
                *=BindReadOnlyPaths*) echo /a/keys:/b/keys:rbind ;;
                cat*) printf '%s\n' '#LoadCredential=old:/a/old' 'LoadCredential = \' 'key:/a/key' 'User=broker' ;;
                show*) ;;
                *) echo "systemctl $*" >>"$ROOT/calls" ;;
            esac
        }
        export -f id getent chown chgrp systemd-run sleep journalctl systemctl
        cd "$ROOT"
        mkdir -p etc/chronik etc/systemd/system run/systemd/system opt/chronik usr/local/bin archive/program
        touch etc/systemd/system/chronik.service archive/chronik.service
        install -m 644 /dev/null etc/chronik/chronik.conf
        install -m 755 /dev/null archive/program/chronik
        sed -E "s#([ =])/(etc|opt|run|usr/local)/#\1$ROOT/\2/#g" "$SCRIPT" >archive/install
        bash archive/install 2>&1
        echo "exit $?, mode $(stat -c %a etc/chronik/chronik.conf)"
        cat calls
        """;

    private readonly string _root = Directory.CreateTempSubdirectory("chronik-service-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [LinuxFact]
    public async Task An_upgrade_checks_as_the_service_and_hides_the_configuration_from_other_users()
    {
        string said = await UpgradeAsync("active");
        Assert.Matches("^Upgraded and ready.*\nexit 0, mode 640\n", said);
        Assert.Matches("systemd-run .*=User=broker .*=EnvironmentFile=/a/secrets .*=EnvironmentFile=-/a/more .*chronik --check", said);
        Assert.Matches("=WorkingDirectory=-/a/work .*=BindReadOnlyPaths=/a/keys:/b/keys:rbind --property=LoadCredential=key:/a/key ", said);
        Assert.Contains("chgrp broker", said, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task An_upgrade_does_not_wait_for_a_ready_line_that_goes_to_a_file() =>
        Assert.Matches("^Upgraded and running.*/health/ready.*\nexit 0", await UpgradeAsync("active", "append"));

    [LinuxFact]
    public async Task An_upgrade_fails_if_a_new_version_that_logs_to_a_file_ends() =>
        Assert.Matches("the new version has ended.*\nexit 1", await UpgradeAsync("activating", "append"));

    [LinuxFact]
    public async Task An_upgrade_fails_if_the_new_version_does_not_become_ready() =>
        Assert.Matches("the new version has ended.*\nexit 1", await UpgradeAsync("activating"));

    [LinuxFact]
    public async Task The_service_keeps_running_if_its_user_cannot_use_the_configuration()
    {
        string said = await UpgradeAsync("unreadable");
        Assert.Contains("nothing was changed\nexit 1, mode 644", said, StringComparison.Ordinal);
        Assert.DoesNotContain("systemctl stop", said, StringComparison.Ordinal);
    }

    private Task<string> UpgradeAsync(string state, string output = "journal") => Shell.RunAsync(
        "env", $"ROOT={_root}", $"STATE={state}", $"OUTPUT={output}", $"SCRIPT={Shell.Repository}/deploy/systemd/install",
        "bash", "-c", Machine);
}
