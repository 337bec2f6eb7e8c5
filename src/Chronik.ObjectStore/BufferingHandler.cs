using Amazon.Runtime;

namespace Chronik.ObjectStore;

/// <summary>
/// Gives the SDK only complete responses, on threads of the pool. Otherwise, the SDK would wait for the rest of a response without a
/// timeout, and block the thread on which it arrives. In a broker, that thread also reads other sockets.
/// </summary>
internal sealed class BufferingHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        HttpResponseMessage answer = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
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
        public override HttpClient CreateHttpClient(IClientConfig clientConfig) =>
            new(new BufferingHandler(new SocketsHttpHandler { AllowAutoRedirect = false })) { Timeout = timeout };
    }
}
