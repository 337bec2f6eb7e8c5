namespace Chronik.EndToEnd.Tests.Clusters;

/// <summary>librdkafka can wait for ever when it destroys a consumer, so a test's verdict does not wait for that.</summary>
internal sealed class BackgroundDisposal(IDisposable client) : IDisposable
{
    public static void Start(IDisposable client) => new Thread(client.Dispose) { IsBackground = true }.Start();

    public void Dispose() => Start(client);
}
