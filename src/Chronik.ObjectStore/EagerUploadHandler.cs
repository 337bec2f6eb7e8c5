namespace Chronik.ObjectStore;

/// <summary>
/// Sends a small upload at once. The SDK always waits for the server's "100 Continue" first, which doubles the time at a distant store.
/// </summary>
internal sealed class EagerUploadHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int MostBytes = 2 << 20;

    protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        // A server that refuses an upload may close the connection before its answer is read. So a repetition waits, and learns the reason.
        bool isFirstAttempt = request.Headers.TryGetValues("amz-sdk-request", out IEnumerable<string>? values)
            && values.Any(value => value.Contains("attempt=1;", StringComparison.Ordinal));
        if (isFirstAttempt && request.Content?.Headers.ContentLength <= MostBytes) request.Headers.ExpectContinue = false;
        return base.SendAsync(request, cancellationToken);
    }
}
