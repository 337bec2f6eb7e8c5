using Amazon.Runtime;

namespace Chronik.ObjectStore;

/// <summary>
/// Gives the SDK only complete responses, on threads of the pool. Otherwise, the SDK would wait for the rest of a response without a
/// timeout, and block the thread on which it arrives. In a broker, that thread also reads other sockets.
/// </summary>
internal sealed class BufferingHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    /// <summary>True if the address of an object may have a query, such as Azure's shared access signature.</summary>
    public bool DownloadsHaveQueries { get; init; }

    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage answer = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
            // The AWS SDK's own requests, such as for a session or a region, have a query or another method.
            bool isObject = answer.IsSuccessStatusCode && request.Method == HttpMethod.Get
                && (DownloadsHaveQueries || request.RequestUri?.Query is "");
            if (isObject && Download.Current is { } download)
            {
                await download.ReceiveAsync(answer, cancellationToken).ConfigureAwait(false);
                answer.Content.Dispose();
                answer.Content = new ByteArrayContent([]);
                answer.Headers.Remove("ETag"); // The SDK would compare it with the hash of this empty body.
            }

            await answer.Content.LoadIntoBufferAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            answer.Dispose();
            throw;
        }

        await Task.Yield();
        return answer;
    }

    /// <param name="timeout">For one request and its complete response.</param>
    internal sealed class Factory(TimeSpan timeout) : HttpClientFactory
    {
        public override HttpClient CreateHttpClient(IClientConfig clientConfig)
        {
            SocketsHttpHandler sockets = new() { AllowAutoRedirect = false, Proxy = OutboundProxy.Default };
            sockets.SslOptions.RemoteCertificateValidationCallback = StoreCertificate.Check;
            return new HttpClient(new BufferingHandler(new EagerUploadHandler(sockets))) { Timeout = timeout };
        }
    }
}
