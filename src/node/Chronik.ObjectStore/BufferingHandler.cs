using System.Text;
using Amazon.Runtime;
using Chronik.Storage;

namespace Chronik.ObjectStore;

/// <summary>
/// Reads each response to its end before the AWS or Azure SDK sees it, and returns it on a thread-pool thread. Otherwise, the SDK would
/// wait for the body without a timeout, and block the thread that received the headers. In a broker, that thread also reads other sockets.
/// </summary>
/// <remarks>
/// The bytes of a stored object bypass the SDK. The store's code makes such a request inside a <c>Download</c>, which this handler finds in
/// the async-local <c>Download.Current</c>. The handler reads the body into that download, and gives the SDK an empty body.
/// </remarks>
internal sealed class BufferingHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int PageStartBytes = 1024;

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage answer = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
            if (answer.IsSuccessStatusCode && Download.Current is { } download && download.IsFor(request))
            {
                await download.ReceiveAsync(answer, cancellationToken).ConfigureAwait(false);
                answer.Content.Dispose();
                answer.Content = new ByteArrayContent([]);
                answer.Headers.Remove("ETag"); // The SDK would compare the ETag with the hash of this empty body.
            }

            await answer.Content.LoadIntoBufferAsync(cancellationToken).ConfigureAwait(false);
            if (answer.IsSuccessStatusCode)
                RefuseWebPage(await answer.Content.ReadAsByteArrayAsync(cancellationToken).ConfigureAwait(false));
        }
        catch
        {
            answer.Dispose();
            throw;
        }

        await Task.Yield(); // Leaves the thread that reads the socket, and continues on the thread pool.
        return answer;
    }

    /// <summary>The AWS SDK skips all that it does not know. It would take a web page for an empty list, or for a stored object.</summary>
    /// <remarks>The content type does not tell, because some servers call every answer text/html. XML escapes the keys in a list.</remarks>
    private static void RefuseWebPage(byte[] body)
    {
        string start = Encoding.UTF8.GetString(body, 0, Math.Min(body.Length, PageStartBytes));
        if (start.Contains("<html", StringComparison.OrdinalIgnoreCase)
            || start.Contains("<!doctype html", StringComparison.OrdinalIgnoreCase))
            throw new IOException("a web page came in place of its answer, such as a proxy's login page. Check the address and the proxy.");
    }

    /// <summary>Creates the HTTP client of the AWS SDK.</summary>
    /// <param name="timeout">For one request and its complete response.</param>
    internal sealed class Factory(TimeSpan timeout) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig)
        {
            SocketsHttpHandler sockets = new() { AllowAutoRedirect = false, Proxy = OutboundProxy.Default };
            sockets.SslOptions = OutboundTls.TrustingTheSystem();
            return new HttpClient(new BufferingHandler(new EagerUploadHandler(sockets))) { Timeout = timeout };
        }
    }
}
