namespace Aspire.Hosting.ApplicationModel;

/// <summary>A Kafka-compatible broker that runs as a process beside the application.</summary>
/// <param name="name">The name of the resource, and of its connection string.</param>
/// <param name="workingDirectory">The working directory of the process.</param>
public sealed class ChronikResource(string name, string workingDirectory)
    : ExecutableResource(name, Program, workingDirectory), IResourceWithConnectionString
{
    internal const string Program = "chronik";
    internal const string KafkaEndpointName = "tcp";
    internal const string HttpEndpointName = "http";
    internal const string RegistryEndpointName = "registry";

    /// <summary>The endpoint for Kafka clients.</summary>
    public EndpointReference PrimaryEndpoint => new(this, KafkaEndpointName);

    /// <summary>The endpoint for health, metrics and the web page.</summary>
    public EndpointReference HttpEndpoint => new(this, HttpEndpointName);

    /// <summary>The endpoint of the schema registry. It exists after WithSchemaRegistry.</summary>
    public EndpointReference SchemaRegistryEndpoint => new(this, RegistryEndpointName);

    /// <summary>The bootstrap servers of Kafka clients, as HOST:PORT.</summary>
    public ReferenceExpression ConnectionStringExpression =>
        ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.HostAndPort)}");

    IEnumerable<KeyValuePair<string, ReferenceExpression>> IResourceWithConnectionString.GetConnectionProperties()
    {
        yield return new("Host", ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.Host)}"));
        yield return new("Port", ReferenceExpression.Create($"{PrimaryEndpoint.Property(EndpointProperty.Port)}"));
        if (SchemaRegistryEndpoint.Exists) yield return new("SchemaRegistryUrl", ReferenceExpression.Create($"{SchemaRegistryEndpoint}"));
    }

    /// <summary>The data folder; null for a temporary folder that is deleted when the application ends.</summary>
    internal string? DataFolder { get; set; }

    internal Dictionary<string, string> Settings { get; } = new()
    {
        ["chronik.groups.initial-rebalance-delay"] = "0", // Services get their first record at once.
    };
}
