using System.Security.Authentication;
using Chronik.Server.Configuration;

namespace Chronik.Server.Tests.Tls;

/// <summary>ssl.enabled.protocols on a system without TLS 1.3, such as macOS.</summary>
public sealed class TlsVersionTests
{
    private const string Key = "ssl.enabled.protocols";

    [Fact]
    public void The_default_falls_back_to_TLS_12() => Assert.Equal(SslProtocols.Tls12, TlsVersions.Choose(null, SslProtocols.Tls12));

    [Fact]
    public void A_list_of_both_versions_falls_back_to_TLS_12() =>
        Assert.Equal(SslProtocols.Tls12, TlsVersions.Choose((Key, "TLSv1.2,TLSv1.3"), SslProtocols.Tls12));

    [Fact]
    public void TLS_13_alone_ends_the_start()
    {
        ChronikStartException error = Assert.Throws<ChronikStartException>(() => TlsVersions.Choose((Key, "TLSv1.3"), SslProtocols.Tls12));
        Assert.Equal($"{Key} = TLSv1.3: .NET cannot serve TLSv1.3 on macOS or Windows 10; add TLSv1.2", error.Message);
    }
}
