using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Chronik.Gateway.Tls;
using Chronik.Security;

namespace Chronik.Gateway.Tests;

public sealed class JavaNameTests
{
    /// <summary>The result of Java's X500Principal.getName for the same bytes.</summary>
    [Theory]
    [InlineData(
        "MGExCzAJBgNVBAYTAkRFMRMwEQYDVQQKDApUcmlhbCwgSW5jMQ0wCwYDVQQLDARBcHBzMQ0wCwYDVQQDDARlcmluMR8wHQYJKoZIhvcNAQkBFhBlcmluQGV4YW1wbGUu"
        + "b3Jn",
        @"1.2.840.113549.1.9.1=#16106572696e406578616d706c652e6f7267,CN=erin,OU=Apps,O=Trial\, Inc,C=DE")]
    [InlineData(
        "MFgxDjAMBgNVBAMMBSNoYXNoMQswCQYDVQQFEwIxMjELMAkGA1UEDAwCRHIxDDAKBgNVBAQMA1N1cjEOMAwGA1UEKgwFR2l2ZW4xDjAMBgNVBAkMBVdlZyAx",
        @"STREET=Weg 1,2.5.4.42=#0c05476976656e,2.5.4.4=#0c03537572,2.5.4.12=#0c024472,2.5.4.5=#13023132,CN=\#hash")]
    [InlineData("MCwxGjAYBgNVBAMMEVpvw6sgxYFvxZsg5pel5pysMQ4wDAYDVQQKDAV0YWIJeA==", "O=tab\tx,CN=Zoë Łoś 日本")]
    [InlineData("MC8xFTATBgNVBAoMDFRyaWFsLCAiSW5jIjEWMBQGA1UEAwwNbGVhZD0jeCt5PD47XA==", @"CN=lead\=\#x\+y\<\>\;\\,O=Trial\, \""Inc\""")]
    [InlineData("MCIxCjAIBgNVBAoTAWMxFDAIBgNVBAMTAWEwCAYDVQQLEwFi", "CN=a+OU=b,O=c")]
    public void A_name_is_written_as_Java_writes_it(string der, string expected) =>
        Assert.Equal(expected, DistinguishedName.TextOf(Convert.FromBase64String(der)));

    [Fact]
    public void A_connection_knows_the_name_in_its_clients_certificate()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=erin, O=\"Trial, Inc\", C=DE", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        Assert.Equal(@"CN=erin,O=Trial\, Inc,C=DE", new TlsSession(certificate).ClientName);
        Assert.Null(new TlsSession(null).ClientName);
    }
}
