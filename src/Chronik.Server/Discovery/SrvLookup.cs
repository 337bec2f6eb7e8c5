using Akka.Actor;
using Chronik.Server.Configuration;
using DnsClient;
using DnsClient.Protocol;

namespace Chronik.Server.Discovery;

/// <summary>The result of one DNS query.</summary>
/// <param name="Nodes">The nodes as HOST:PORT; empty after a failure.</param>
/// <param name="Ttl">How long the answer is valid.</param>
/// <param name="Problem">Why there are no nodes; null if there are some.</param>
internal sealed record SrvAnswer(IReadOnlyList<string> Nodes, TimeSpan Ttl, string? Problem);

/// <summary>Asks DNS for the SRV records that name the nodes.</summary>
internal sealed class SrvLookup(DiscoverySettings settings)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);

    // Created again after a failure, because the user may have corrected resolv.conf.
    private readonly Lazy<LookupClient> _client =
        new(() => new LookupClient(Options(settings)), LazyThreadSafetyMode.PublicationOnly);

    /// <summary>Asks once. Never throws for a failure: the answer describes it.</summary>
    public async Task<SrvAnswer> AskAsync(CancellationToken stop)
    {
        try
        {
            IDnsQueryResponse response = await _client.Value
                .QueryAsync(settings.Name + ".", QueryType.SRV, cancellationToken: stop).ConfigureAwait(false);
            return response.HasError ? Failed($"DNS answers: {response.ErrorMessage}") : Read([.. response.Answers.SrvRecords()]);
        }
        catch (DnsResponseException e) when (e.Code == DnsResponseCode.ConnectionTimeout)
        {
            return Failed($"no DNS server answers within {Timeout.TotalSeconds:0} s"); // The exception's text has a number that changes.
        }
        catch (Exception e) when (!stop.IsCancellationRequested)
        {
            return Failed((e.InnerException ?? e).Message.ReplaceLineEndings(" "));
        }
    }

    private static LookupClientOptions Options(DiscoverySettings settings)
    {
        LookupClientOptions options = settings.Server is { } server ? new LookupClientOptions(server) : new LookupClientOptions();
        options.UseCache = false; // The caller asks only when the records have expired.
        options.Timeout = Timeout;
        options.Retries = 1;
        return options;
    }

    /// <summary>Ignores the target ".", which means that the service does not exist.</summary>
    private static SrvAnswer Read(IReadOnlyList<SrvRecord> records)
    {
        List<string> nodes = [.. records
            .Where(record => record.Port > 0 && Uri.CheckHostName(record.Target.Value.TrimEnd('.')) != UriHostNameType.Unknown)
            .Select(record => $"{record.Target.Value.TrimEnd('.')}:{record.Port}")
            .Where(node => Address.TryParse(ClusterSettings.AddressOf(node), out _))
            .Distinct().Order(StringComparer.Ordinal)];
        return nodes.Count > 0
            ? new SrvAnswer(nodes, TimeSpan.FromSeconds(records.Min(record => record.InitialTimeToLive)), null)
            : Failed(records.Count > 0 ? "the SRV records name no host and port" : "there are no SRV records");
    }

    private static SrvAnswer Failed(string problem) => new([], TimeSpan.Zero, problem);
}
