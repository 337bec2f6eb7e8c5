using System.Diagnostics;

namespace Chronik.EndToEnd.Tests.Windows;

/// <summary>A Windows installation of Wine in a temporary folder. Disposing ends the programs of this prefix, and no others.</summary>
public sealed class WinePrefix : IAsyncLifetime
{
    /// <summary>A UNC path for <see cref="Folder"/>. Wine resolves it through a link, without a network.</summary>
    public const string Share = @"\\localhost\share";

    private const string BuildVariable = "CHRONIK_WINDOWS_BUILD";
    private const string FixedAddresses = "--addr-no-randomize";

    private static readonly string? Build = Environment.GetEnvironmentVariable(BuildVariable);

    private DirectoryInfo? _folder;

    /// <summary>Why the tests cannot run here; null if they can.</summary>
    public static string? SkipReason { get; } = string.IsNullOrEmpty(Build)
        ? $"{BuildVariable} is not set"
        : Installed.Missing("wine", "wine", "--version")
            ?? Installed.Missing("script", "script", "--version")
            ?? Installed.Missing($"a working setarch {FixedAddresses}", "setarch", FixedAddresses, "true")
            ?? Installed.SkipReason(Client.Kcat);

    public static string Chronik => Path.GetFullPath(Path.Combine(Build!, "chronik", "chronik.exe"));

    /// <summary>The program of tests/Chronik.Windows.Probe.</summary>
    public static string Probe => Path.GetFullPath(Path.Combine(Build!, "hosted", "Chronik.Windows.Probe.exe"));

    /// <summary>The current folder of all programs. A relative path means the same file for them and for the test.</summary>
    public string Folder => _folder!.FullName;

    public async Task InitializeAsync()
    {
        if (SkipReason is not null) return;
        _folder = Directory.CreateTempSubdirectory("chronik-wine-");
        _folder.CreateSubdirectory("prefix");

        // Wine's services stay until the end, so they must not get a pipe of the test. The overrides keep Wine from offering downloads.
        await using WineProcess setup = StartOnHost("sh", ["-ec", """
            exec >/dev/null 2>setup.log
            wineserver --persistent
            WINEDLLOVERRIDES='mscoree,mshtml=;winemenubuilder.exe=' wine wineboot --init
            wine winecfg -v win10
            mkdir -p prefix/dosdevices/unc/localhost
            ln -s "$PWD" prefix/dosdevices/unc/localhost/share
            """.ReplaceLineEndings("\n")]);
        await setup.EndAsync();
    }

    public async Task DisposeAsync()
    {
        if (_folder is null) return;
        await using (WineProcess end = StartOnHost("sh", ["-c", "wineserver -k; wineserver --wait"])) await end.EndAsync();
        _folder.Delete(recursive: true);
    }

    /// <summary>Starts a Windows program.</summary>
    internal WineProcess Start(string program, string[] arguments, params (string Name, string Value)[] variables) =>
        StartOnHost("wine", [program, .. arguments], variables);

    /// <summary>Runs chronik.exe to its end, and returns its output.</summary>
    internal async Task<string> RunChronikAsync(string[] arguments, string input = "")
    {
        await using WineProcess process = Start(Chronik, arguments);
        return await process.EndAsync(input);
    }

    /// <summary>Starts a Linux program with the variables that select this prefix.</summary>
    internal WineProcess StartOnHost(string program, string[] arguments, params (string Name, string Value)[] variables)
    {
        // With random addresses, the heap of Wine 8 sometimes covers a page that Wine needs. Wine then ends with the exit code 1.
        ProcessStartInfo start = new("setarch", [FixedAddresses, program, .. arguments]) { WorkingDirectory = Folder };
        start.Environment["WINEPREFIX"] = Path.Combine(Folder, "prefix");
        start.Environment["WINEDEBUG"] = "-all,err+all"; // A failed test shows Wine's own errors.
        start.Environment["WINEDLLOVERRIDES"] = "winedbg.exe="; // With its debugger, Wine ends a crashed program with the exit code 0.
        start.Environment["LC_ALL"] = "C.UTF-8"; // Wine decodes arguments and file names with it.
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0"; // With it, .NET sometimes crashes under Wine 8.
        start.Environment.Remove("DISPLAY");
        foreach ((string name, string value) in variables) start.Environment[name] = value;
        return new WineProcess(start);
    }
}
