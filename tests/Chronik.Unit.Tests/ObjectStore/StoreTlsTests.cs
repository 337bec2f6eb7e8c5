using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Chronik.ObjectStore.Tests;

/// <summary>A failure of TLS names its cause, and what to do.</summary>
public sealed class StoreTlsTests
{
    [Theory]
    [InlineData("127.0.0.1", -1, "issued by CN=store, is not trusted (UntrustedRoot). Add the issuer's certificate")]
    [InlineData("127.0.0.2", -1, "Its certificate is for 127.0.0.2, not for 127.0.0.1. Use a name")]
    [InlineData("127.0.0.1", -20, "The certificate CN=store expired on ")]
    [InlineData("127.0.0.1", 5, "The certificate CN=store is not valid before ")]
    public async Task A_refused_certificate_is_explained(string name, int firstDay, string cause)
    {
        using X509Certificate2 certificate = Issue(IPAddress.Parse(name), DateTimeOffset.UtcNow.AddDays(firstDay));
        string message = await FailAsync(async connection =>
        {
            await using SslStream tls = new(connection);
            await tls.AuthenticateAsServerAsync(certificate);
            await tls.CopyToAsync(Stream.Null);
        });
        Assert.Contains(cause, message);
        Assert.Equal(name != "127.0.0.1", message.Contains("not for"));
        Assert.Equal(firstDay != -1, message.Contains("clock"));
    }

    [Fact]
    public async Task A_server_without_tls_is_explained()
    {
        string message = await FailAsync(async connection =>
        {
            await connection.WriteAsync("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"u8.ToArray());
            await connection.CopyToAsync(Stream.Null);
        });
        Assert.Contains("If the server has no TLS on this port, begin its address with http://.", message);
    }

    private static async Task<string> FailAsync(Func<Stream, Task> serve)
    {
        MinioServer.UseCredentials();
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        _ = AcceptAsync(server, serve);
        using IObjectStore store = StoreLocation.Open($"https://{server.LocalEndpoint}/bucket");
        ObjectStoreException failure =
            await Assert.ThrowsAsync<ObjectStoreException>(() => Task.Run(() => store.TryCreate("a", new byte[1], default)));
        Assert.False(failure.IsTransient);
        return failure.Message;
    }

    /// <summary>Ends with an exception when the listener is closed.</summary>
    private static async Task AcceptAsync(TcpListener server, Func<Stream, Task> serve)
    {
        while (true)
        {
            using TcpClient client = await server.AcceptTcpClientAsync();
            try
            {
                await serve(client.GetStream());
            }
            catch (Exception e) when (e is AuthenticationException or IOException)
            {
                // The client has refused the connection.
            }
        }
    }

    /// <summary>A certificate for ten days that signs itself.</summary>
    private static X509Certificate2 Issue(IPAddress name, DateTimeOffset from)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new("CN=store", key, HashAlgorithmName.SHA256);
        SubjectAlternativeNameBuilder names = new();
        names.AddIpAddress(name);
        request.CertificateExtensions.Add(names.Build());
        using X509Certificate2 issued = request.CreateSelfSigned(from, from.AddDays(10));
        return X509CertificateLoader.LoadPkcs12(issued.Export(X509ContentType.Pkcs12), null); // Windows cannot serve a key in memory.
    }
}
