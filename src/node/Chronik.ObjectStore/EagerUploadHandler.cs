namespace Chronik.ObjectStore;

/// <summary>
/// Sends a small upload at once. The SDK always waits for the server's "100 Continue" first, which doubles the time at a distant store.
/// </summary>
internal sealed class EagerUploadHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int MaxEagerBytes = 2 << 20;

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        // A server that refuses an upload may close the connection while the body is being sent, and its error message is then lost. So a
        // retry does wait for "100 Continue", and receives the message. The SDK numbers its attempts in this header.
        bool isFirstAttempt = request.Headers.TryGetValues("amz-sdk-request", out IEnumerable<string>? values)
            && values.Any(value => value.Contains("attempt=1;", StringComparison.Ordinal));
        if (isFirstAttempt && request.Content?.Headers.ContentLength <= MaxEagerBytes) request.Headers.ExpectContinue = false;
        return base.SendAsync(request, cancellationToken);
    }
}
