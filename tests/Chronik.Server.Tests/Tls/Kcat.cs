using Chronik.Architecture.Tests;

namespace Chronik.Server.Tests.Tls;

/// <summary>A test that needs kcat; skipped where it is missing.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class KcatFactAttribute : FactAttribute
{
    public KcatFactAttribute() => Skip = Kcat.Tool.SkipReason;
}

/// <summary>A client with OpenSSL, which ends a handshake with a reason. .NET only closes the connection.</summary>
internal static class Kcat
{
    public static ExternalTool Tool { get; } = new("kcat", "-V", "Debian's package kcat has it");
}
