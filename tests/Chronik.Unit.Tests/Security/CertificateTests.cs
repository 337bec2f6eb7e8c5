using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Chronik.Security.Tests;

/// <summary>The golden files hold the answers of Java 17 and Kafka 4.3.1.</summary>
public sealed class CertificateTests
{
    [Fact]
    public void Names_are_written_as_Java_does()
    {
        foreach (string line in GoldenFile.Lines("names"))
        {
            string[] parts = line.Split('\t');
            string expected = Encoding.UTF8.GetString(Convert.FromHexString(parts[1]));
            Assert.Equal(expected, DistinguishedName.TextOf(Convert.FromHexString(parts[0])));
        }
    }

    [Fact]
    public void A_rule_that_takes_too_long_does_not_leave_the_name_to_the_next_one()
    {
        PrincipalMapper mapper = new(@"RULE:^(\w+\s?)*$/x/,DEFAULT");
        Assert.Equal("CN=a", mapper.Map("CN=a"));
        Assert.Null(mapper.Map(new string('a', 60) + "="));
    }

    [Fact]
    public void Names_are_mapped_as_Kafka_does()
    {
        foreach (string line in GoldenFile.Lines("mapping"))
        {
            string[] parts = line.Split('\t');
            string result;
            try
            {
                result = new PrincipalMapper(parts[0]).Map(parts[1]) is { } name ? "=" + name : "none";
            }
            catch (FormatException)
            {
                result = "invalid";
            }

            Assert.True(parts[2] == result, $"{parts[0]} for {parts[1]}: expected {parts[2]}, got {result}");
        }
    }

    [Fact]
    public void An_intact_block_of_another_type_is_named_and_skipped()
    {
        byte[] file = KeyStoreWith("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----");
        List<string> skipped = [];

        (X509Certificate2 own, X509Certificate2Collection chain) = CertificateFile.ReadOwn(file, null, null, skipped.Add);
        Assert.Contains("is a revocation list", Assert.Single(skipped), StringComparison.Ordinal);
        using (own)
        {
            Assert.True(own.HasPrivateKey);
            Assert.Empty(chain);
            Assert.Equal(own.Thumbprint, Assert.Single(CertificateFile.ReadTrusted(file, null, skipped.Add).Certificates).Thumbprint);
        }
    }

    [Theory]
    [InlineData("AAAA\n-----END CERTIFICATE-----", "is not a valid certificate")]
    [InlineData("A!AA\n-----END CERTIFICATE-----", "is damaged or incomplete")]
    [InlineData("AAAA", "is damaged or incomplete")]
    public void A_damaged_block_is_refused(string rest, string problem)
    {
        byte[] file = KeyStoreWith("-----BEGIN CERTIFICATE-----\n" + rest);

        Exception own = Assert.Throws<CryptographicException>(() => CertificateFile.ReadOwn(file, null, null, Assert.Fail));
        Exception trusted = Assert.Throws<CryptographicException>(() => CertificateFile.ReadTrusted(file, null, Assert.Fail));

        Assert.EndsWith(problem, own.Message, StringComparison.Ordinal);
        Assert.EndsWith(problem, trusted.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_part_in_another_encoding_is_not_skipped()
    {
        byte[] file = KeyStoreWith("");
        byte[] appended = [.. file, .. System.Text.Encoding.Unicode.GetBytes(System.Text.Encoding.UTF8.GetString(file))];
        Exception refusal = Assert.Throws<CryptographicException>(() => CertificateFile.ReadTrusted(appended, null, Assert.Fail));
        Assert.EndsWith("save the file as UTF-8", refusal.Message, StringComparison.Ordinal);
    }

    private static byte[] KeyStoreWith(string lastBlock)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=broker", key, HashAlgorithmName.SHA256);
        using X509Certificate2 certificate = request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddDays(1));
        return Encoding.ASCII.GetBytes($"{key.ExportPkcs8PrivateKeyPem()}\n{certificate.ExportCertificatePem()}\n{lastBlock}\n");
    }
}
