using System.Net.Security;
using System.Security.Authentication;
using System.Text;
using Chronik.Cli;
using Chronik.Security;

namespace Chronik.Server.Tests.Tls;

/// <summary>The keys of a client's file that change TLS are followed, or refused by name.</summary>
public sealed class CommandTlsTests : IDisposable
{
    private static readonly TestCertificate Root = TestCertificate.Authority("root");

    private readonly TlsFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("", true, "is for localhost, not for elsewhere")]
    [InlineData("ssl.endpoint.identification.algorithm=HTTPS", true, "is for localhost, not for elsewhere")]
    [InlineData("ssl.endpoint.identification.algorithm= ", true, null)]
    [InlineData("ssl.endpoint.identification.algorithm=", false, "Check the authority")]
    public async Task An_empty_algorithm_turns_off_the_check_of_the_host_and_no_other(string line, bool isTrusted, string? refusal)
    {
        TestCertificate broker = (isTrusted ? Root : TestCertificate.Authority("foreign")).Sign("broker");
        using ClientSecurity security = Read(line);
        Exception? failure =
            (await TlsFolder.ShakeHandsAsync(new() { ServerCertificateContext = broker.With() }, security.TlsFor("elsewhere"))).Client;
        if (refusal is null) Assert.Null(failure);
        else Assert.Contains(refusal, Assert.IsType<RefusedCertificateException>(failure?.GetBaseException()).Message);
    }

    [Theory]
    [InlineData("ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1", SslProtocols.Tls12)]
    [InlineData("ssl.enabled.protocols=TLSv1.3", SslProtocols.Tls13)]
    [InlineData("ssl.protocol=TLSv1.2", SslProtocols.Tls12)]
    [InlineData("ssl.protocol=TLSv1.3", SslProtocols.None)]
    public void Versions_are_followed(string line, SslProtocols versions)
    {
        using ClientSecurity security = Read(line);
        Assert.Equal(versions, security.TlsFor("localhost").EnabledSslProtocols);
    }

    [Fact]
    public void Cipher_suites_are_followed()
    {
        if (OperatingSystem.IsWindows()) return; // It refuses the key.
        using ClientSecurity security = Read("ssl.cipher.suites=TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
        Assert.Equal(
            [TlsCipherSuite.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256], security.TlsFor("localhost").CipherSuitesPolicy!.AllowedCipherSuites);
    }

    [Theory]
    [InlineData("ssl.endpoint.identification.algorithm", "none")]
    [InlineData("ssl.enabled.protocols", "TLSv1.1")]
    [InlineData("ssl.cipher.suites", "STRONG")]
    [InlineData("ssl.truststore.type", "Windows-ROOT")]
    [InlineData("ssl.engine.factory.class", "com.example.Pinning")]
    public void What_cannot_be_followed_is_refused_by_name(string key, string value) =>
        Assert.Contains(key, Assert.Throws<FormatException>(() => Read($"{key}={value}")).Message, StringComparison.Ordinal);

    [Fact]
    public void Only_comments_may_be_in_another_code_page()
    {
        ClientSecurity.Read(_folder.Write("comment", Encoding.Latin1.GetBytes("# Büro\nssl.key.password=a"))).Dispose();
        string file = _folder.Write("value", Encoding.Latin1.GetBytes("ssl.key.password=Büro"));
        Assert.EndsWith(
            ": ssl.key.password has a character that is not UTF-8: save the file as UTF-8",
            Assert.Throws<FormatException>(() => ClientSecurity.Read(file)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16", "\uFEFF")]
    public void The_file_may_have_a_byte_order_mark(string encoding, string mark)
    {
        string text =
            $"{mark}security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=M required username=a password='ü';";
        using ClientSecurity security = ClientSecurity.Read(_folder.Write("client", Encoding.GetEncoding(encoding).GetBytes(text)));
        Assert.Equal("ü", security.Login!.Password);
    }

    private ClientSecurity Read(string line)
    {
        string trustStore = _folder.Write("root.pem", Root.Pem).Replace('\\', '/');
        return ClientSecurity.Read(_folder.Write("client", $"security.protocol=SSL\nssl.truststore.location={trustStore}\n{line}"));
    }
}
