using System.Net;

namespace Chronik.ObjectStore.Tests;

/// <summary>An S3 server with prepared answers. The body of an answer to HEAD becomes the checksum of an object with 8 bytes.</summary>
internal sealed class FakeS3 : IDisposable
{
    private readonly FakeHttpServer _server;

    public FakeS3(Func<HttpListenerRequest, (int Status, string Body)> answer)
    {
        MinioServer.UseCredentials();
        _server = new FakeHttpServer(context =>
        {
            (int status, string body) = answer(context.Request);
            if (context.Request.HttpMethod == "HEAD")
            {
                context.Response.Headers["x-amz-meta-chronik-crc32c"] = body;
                context.Response.ContentLength64 = 8;
            }

            return (status, body);
        });
    }

    public Uri Address => _server.Address;

    public void Dispose() => _server.Dispose();
}
