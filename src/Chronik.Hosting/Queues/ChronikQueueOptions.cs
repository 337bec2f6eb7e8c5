using System.Text.Json;
using Chronik.Client;
using Chronik.Server.Configuration;

namespace Chronik.Hosting;

/// <summary>The options of <see cref="ChronikHostingExtensions.AddChronikQueue"/>.</summary>
public sealed class ChronikQueueOptions
{
    /// <summary>How many jobs run at once.</summary>
    public int MaxConcurrency { get; set; } = 1;

    /// <summary>How long a job may run, from 1 second to 30 days. Then its token is cancelled, and its record is delivered again.</summary>
    public TimeSpan MaxLockTime { get; set; } = ShareOptions.DefaultMaxLockTime;

    /// <summary>
    /// Whether a job begins only when all earlier jobs of its key are finished. Other keys go on. This gives the group share.ordering=key,
    /// and ten attempts unless it has a limit. If the group cannot keep order, the worker fails before its first job.
    /// </summary>
    public bool OrderByKey { get; set; }

    /// <summary>The options for values that are JSON; null for JsonSerializerOptions.Web.</summary>
    public JsonSerializerOptions? Json { get; set; }

    /// <summary>The login, TLS, topics and the worker's name.</summary>
    public RemoteChronikOptions Connection { get; } = new();

    /// <exception cref="ChronikStartException">An option is not understood.</exception>
    internal void Check(string bootstrapServers)
    {
        QueueOptions.Check(MaxConcurrency, MaxLockTime);
        Connection.Check(bootstrapServers);
    }
}
