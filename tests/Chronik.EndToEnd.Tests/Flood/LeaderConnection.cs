using Chronik.EndToEnd.Tests.Clusters.Wire;
using Chronik.Protocol.Messages;

namespace Chronik.EndToEnd.Tests.Flood;

/// <summary>A client's connection to the leader of a topic's only partition. After an error, it asks for the leader again.</summary>
internal sealed class LeaderConnection(ClusterClient client, string topic, Connection connection) : IDisposable
{
    public static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100); // The default of Kafka's clients.

    /// <summary>Why it has had to connect again.</summary>
    public List<string> Failures { get; } = [];

    /// <exception cref="RetryException">The node has refused the connection.</exception>
    public static async Task<Connection> OpenAsync(Address address)
    {
        // The clients share the node's kernel. Their buffers would use up its memory for TCP, and it would drop packets.
        Connection opened = await Connection.OpenAsync(address, bufferBytes: 64 << 10);
        opened.Timeout = Eventually.Timeout;
        await opened.CallAsync(new ApiVersionsRequest(), 0);
        return opened;
    }

    public async Task RunAsync(Func<Connection, Task> work)
    {
        try
        {
            await work(connection);
        }
        catch (RetryException failure) when (Failures.Count * RetryPause < Eventually.Timeout)
        {
            Failures.Add(failure.Message);
            connection.Dispose();
            await Task.Delay(RetryPause);
            connection = await Eventually.SucceedsAsync(async () => await OpenAsync((await client.LeaderAsync(topic, 0)).Address));
            await RunAsync(work);
        }
    }

    public void Dispose() => connection.Dispose();
}
