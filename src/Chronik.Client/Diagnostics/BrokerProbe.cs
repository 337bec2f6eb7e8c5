using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <summary>Tests whether any broker serves a new connection. A frozen broker delays the result only briefly.</summary>
internal static class BrokerProbe
{
    private static readonly TimeSpan HeadStart = TimeSpan.FromMilliseconds(250);

    /// <summary>Null if a broker answers.</summary>
    /// <param name="timeout">The whole time for one broker, including TLS and the login.</param>
    public static async Task<string?> FindProblemAsync(IDialer dialer, TimeSpan timeout, CancellationToken stop)
    {
        using CancellationTokenSource others = CancellationTokenSource.CreateLinkedTokenSource(stop);
        List<string> problems = [];
        Task<string?>[] probes = [.. dialer.First.Select((address, i) => AskAsync(dialer, address, i * HeadStart, timeout, others.Token))];
        await foreach (Task<string?> probe in Task.WhenEach(probes).ConfigureAwait(false))
        {
            if (await probe is not { } problem)
            {
                await others.CancelAsync().ConfigureAwait(false);
                return null;
            }

            problems.Add(problem);
        }

        return $"no broker answers. {string.Join("; ", problems)}. {dialer.AdviceForFirst}";
    }

    private static async Task<string?> AskAsync(IDialer dialer, string address, TimeSpan delay, TimeSpan timeout, CancellationToken stop)
    {
        await Task.Delay(delay, stop).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        using CancellationTokenSource limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(timeout);
        try
        {
            using ClientConnection connection = await dialer.OpenAsync(address, timeout, limit.Token);
            MetadataResponse answer = await connection.AskAsync(new MetadataRequest { Topics = [] }, KafkaCluster.MetadataVersions);

            // The dialer remembers these brokers, for the time when all bootstrap servers are down.
            answer.Brokers.ForEach(broker => dialer.AddressOf(broker.NodeId, broker.Host, broker.Port));
            return null;
        }
        catch (OperationCanceledException) when (!stop.IsCancellationRequested)
        {
            return $"{address}: no answer within {Words.Duration(timeout)}";
        }
        catch (Exception e) when (e is ClientException or ConnectionLostException)
        {
            return e.Message;
        }
    }
}
