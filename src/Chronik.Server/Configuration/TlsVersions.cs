using System.Security.Authentication;

namespace Chronik.Server.Configuration;

/// <summary>Chooses the versions of TLS for a port: those of ssl.enabled.protocols that this system can serve.</summary>
internal static class TlsVersions
{
    private const int FirstWindowsBuildWithTls13 = 20348; // Windows Server 2022. Windows 11 came later.

    /// <summary>Kafka's default had these versions until 2.5, so many files still list them beside newer ones.</summary>
    public static IReadOnlyList<string> Obsolete { get; } = ["TLSv1", "TLSv1.1"];

    /// <summary>The versions that .NET can serve here. It uses the TLS library of the system.</summary>
    public static SslProtocols OfSystem => HasTls13 ? SslProtocols.Tls12 | SslProtocols.Tls13 : SslProtocols.Tls12;

    private static bool HasTls13 => OperatingSystem.IsWindows()
        ? OperatingSystem.IsWindowsVersionAtLeast(10, 0, FirstWindowsBuildWithTls13)
        : !OperatingSystem.IsMacOS();

    /// <param name="setting">The user's key and value; null for the default.</param>
    /// <param name="supported">The versions of the system.</param>
    /// <exception cref="ChronikStartException">The value is wrong, or no client could connect with it.</exception>
    public static SslProtocols Choose((string Key, string Text)? setting, SslProtocols supported)
    {
        if (setting is not (string key, string text)) return supported;
        SslProtocols wanted = SslProtocols.None;
        foreach (string name in ListText.Items(text).Except(Obsolete))
        {
            wanted |= name switch
            {
                "TLSv1.2" => SslProtocols.Tls12,
                "TLSv1.3" => SslProtocols.Tls13,
                _ => throw new ChronikStartException($"{key} = {text}: must be a list of TLSv1.2 and TLSv1.3"),
            };
        }

        if (wanted == SslProtocols.None) throw new ChronikStartException($"{key} = {text}: must be a list of TLSv1.2 and TLSv1.3");
        if ((wanted & supported) == SslProtocols.None)
            throw new ChronikStartException($"{key} = {text}: .NET cannot serve TLSv1.3 on macOS or Windows 10; add TLSv1.2");
        return wanted & supported;
    }
}
