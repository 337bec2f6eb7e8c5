using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Chronik.Security.Tests;

/// <summary>PEM files that were joined, saved and damaged at random.</summary>
public sealed class RandomPemTests
{
    private const int Seeds = 300;

    private static readonly X509Certificate2[] Certificates = [.. Enumerable.Range(0, 3).Select(Create)];
    private static readonly string[] Gaps = ["", "\n", "\n\n", "\n\uFEFF", "\n# Büro --- 2024\n", "\nBag Attributes\n  name: a-b\n  "];
    private static readonly string[] LineEnds = ["\n", "\r\n", "\r", " \n", "\n    ", " "];
    private static readonly Encoding[] Encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];

    [Fact]
    public void Every_certificate_of_a_file_is_found()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            Random random = new(seed);
            X509Certificate2[] saved = random.GetItems(Certificates, random.Next(1, 4));
            string text = Join(random, saved).ReplaceLineEndings(random.GetItems(LineEnds, 1)[0]);
            Encoding encoding = random.GetItems(Encodings, 1)[0];
            TrustStore read = CertificateFile.ReadTrusted([.. encoding.Preamble, .. encoding.GetBytes(text)], null, Assert.Fail);
            Assert.True(read.Certificates.SequenceEqual(saved), $"seed {seed}: {text}");
        }
    }

    [Fact]
    public void A_small_damage_never_loses_a_certificate_silently()
    {
        for (int seed = 0; seed < Seeds; seed++)
        {
            Random random = new(seed);
            string text = Join(random, Certificates);
            int[] boundaries = [.. Enumerable.Range(0, text.Length).Where(at => text[at] == '-')];
            int place = seed % 2 == 0 ? random.Next(text.Length) : random.GetItems(boundaries, 1)[0];
            text = text.Remove(place, Math.Min(random.Next(6), text.Length - place));
            text = text.Insert(place, random.GetString("A-#\n ", random.Next(3)));
            int count = 0;
            Exception? failure = Record.Exception(
                () => count = CertificateFile.ReadTrusted(Encoding.UTF8.GetBytes(text), null, Assert.Fail).Certificates.Count);
            Assert.True(failure is CryptographicException || count == Certificates.Length, $"seed {seed}: {failure} {text}");
        }
    }

    private static string Join(Random random, X509Certificate2[] certificates) =>
        string.Concat(certificates.Select(one => random.GetItems(Gaps, 1)[0] + one.ExportCertificatePem()));

    private static X509Certificate2 Create(int number)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new($"CN={number}", key, HashAlgorithmName.SHA256);
        X500DistinguishedName issuer = new("CN=issuer");
        DateTimeOffset start = DateTimeOffset.UnixEpoch;
        return request.Create(issuer, X509SignatureGenerator.CreateForECDsa(key), start, start.AddDays(1), [(byte)(number + 1)]);
    }
}
