using System.Runtime.InteropServices;

namespace Chronik.Cli;

/// <summary>Checks that OpenSSL is installed. On Linux, .NET needs it even for a hash, and aborts the process without it.</summary>
internal static class OpenSsl
{
    private const string Advice =
        "this machine lacks OpenSSL's library (libssl.so.3). Install the package libssl3 on Debian, Ubuntu and Alpine, or openssl-libs on "
        + "Fedora and RHEL";

    /// <summary>The versions that .NET tries.</summary>
    private static readonly string[] Versions = ["3", "1.1", "1.0.2", "1.0.0", "10"];

    /// <summary>Null if nothing is missing.</summary>
    public static string? Problem => OperatingSystem.IsLinux() ? Find(name => NativeLibrary.TryLoad(name, out _)) : null;

    /// <summary>For commands that use TLS or compute a hash. The others work without the library.</summary>
    public static void Require()
    {
        if (Problem is { } problem) throw new CommandException(problem);
    }

    internal static string? Find(Func<string, bool> loads)
    {
        IEnumerable<string?> versions = Versions.Prepend(Environment.GetEnvironmentVariable("DOTNET_OPENSSL_VERSION_OVERRIDE"));
        bool isInstalled = versions.Any(version => version is not null && loads($"libssl.so.{version}"));
        return isInstalled ? null : Advice;
    }
}
