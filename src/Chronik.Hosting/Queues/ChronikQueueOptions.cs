using System.Text.Json;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>The options of <see cref="ChronikHostingExtensions.AddChronikQueue"/>.</summary>
public sealed class ChronikQueueOptions : QueueOptions
{
    /// <summary>The options for values that are JSON; null for JsonSerializerOptions.Web.</summary>
    public JsonSerializerOptions? Json { get; set; }

    /// <summary>The login, TLS, topics and the worker's name.</summary>
    public RemoteChronikOptions Connection { get; } = new();
}
