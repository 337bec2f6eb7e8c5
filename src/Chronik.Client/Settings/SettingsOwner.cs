using System.Text.Json.Serialization;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol.Messages;

namespace Chronik.Client;

/// <param name="Value">Null if the broker keeps the value secret, or if the setting has none.</param>
/// <param name="Source">
/// Where the value comes from. For a topic: topic, broker or default. For a group: group, broker or default. For a broker: broker,
/// cluster, file or default.
/// </param>
/// <param name="Meaning">The broker's explanation; null unless it was asked for.</param>
/// <param name="IsReadOnly">True if the value changes only with a restart of the broker.</param>
/// <param name="IsSecret">True if the broker does not show the value.</param>
internal sealed record SettingRow(
    string Name, string? Value, string Source,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Meaning = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsReadOnly = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsSecret = false);

/// <summary>Reads and changes the settings of a topic, a broker, a group or a subscription to clients' metrics.</summary>
/// <param name="Name">For brokers: the id, or empty for the default of all brokers.</param>
internal sealed record SettingsOwner(ConfigResourceKind Kind, string Name)
{
    private const short AlterVersion = 0;
    private const int TopicsPerRequest = 500;

    private static readonly RequestVersions DescribeVersions = new(1, 3);

    /// <summary>The <see cref="SettingRow.Source"/> of the values that are set for this owner.</summary>
    public string OwnSource => Kind switch
    {
        ConfigResourceKind.Topic => "topic",
        ConfigResourceKind.Group => "group",
        ConfigResourceKind.ClientMetrics => "subscription",
        _ => Broker is null ? "cluster" : "broker",
    };

    /// <summary>The only broker that knows and checks these settings; null if any broker does.</summary>
    private int? Broker { get; init; }

    private string Subject => Kind switch
    {
        ConfigResourceKind.Broker => Broker is null ? "all brokers" : $"broker {Name}",
        _ => Name,
    };

    /// <param name="broker">Null for the default of all brokers.</param>
    public static SettingsOwner OfBroker(int? broker) => new(ConfigResourceKind.Broker, $"{broker}") { Broker = broker };

    /// <exception cref="ClientException">The broker refuses.</exception>
    public async Task<IReadOnlyList<SettingRow>> ReadAsync(KafkaCluster cluster, bool explains = false)
    {
        DescribeConfigsRequest request = DescribeRequest(explains);
        return RowsOf(explains, Broker is null
            ? await cluster.AskAnyAsync(request, DescribeVersions)
            : await (await ConnectAsync(cluster)).AskAsync(request, DescribeVersions));
    }

    /// <summary>The settings as one broker knows them.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public async Task<IReadOnlyList<SettingRow>> ReadAtAsync(ClientConnection broker) =>
        RowsOf(explains: false, await broker.AskAsync(DescribeRequest(explains: false), DescribeVersions));

    /// <summary>A group's settings as its coordinator knows them. It may learn of a change later than other brokers.</summary>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public async Task<IReadOnlyList<SettingRow>> ReadAtCoordinatorAsync(KafkaCluster cluster) =>
        RowsOf(explains: false, await cluster.AskCoordinatorAsync(Name, DescribeRequest(explains: false), DescribeVersions, _ => 0));

    /// <summary>Returns the settings once the group's coordinator knows that the group has its own value for one.</summary>
    /// <param name="isCurrent">Replaces that condition.</param>
    /// <exception cref="ClientException">The broker refuses, or takes too long.</exception>
    public async Task<IReadOnlyList<SettingRow>> WaitForCoordinatorAsync(
        KafkaCluster cluster, string setting, Func<IReadOnlyList<SettingRow>, bool>? isCurrent = null)
    {
        for (RetryTimeout retries = cluster.NewRetryTimeout(); ; await Task.Delay(RetryTimeout.Backoff, cluster.Stop))
        {
            IReadOnlyList<SettingRow> rows = await ReadAtCoordinatorAsync(cluster);
            if (isCurrent?.Invoke(rows) ?? rows.Any(row => row.Name == setting && row.Source == OwnSource)) return rows;
            retries.ThrowIfExpired($"the group's coordinator does not know its {setting} yet");
        }
    }

    /// <summary>The settings of many topics, by name. Leaves out topics that do not exist.</summary>
    /// <param name="keys">Null for all.</param>
    /// <param name="refused">Is told of each topic that the broker refuses for good, which is left out. Null to throw instead.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public static async Task<Dictionary<string, IReadOnlyList<SettingRow>>> ReadTopicsAsync(
        KafkaCluster cluster, IEnumerable<string> topics, IEnumerable<string>? keys = null, Action<string, KafkaError>? refused = null)
    {
        Dictionary<string, IReadOnlyList<SettingRow>> settings = [];
        foreach (string[] names in topics.Chunk(TopicsPerRequest))
        {
            DescribeConfigsRequest request = new();
            const sbyte Topic = (sbyte)ConfigResourceKind.Topic;
            foreach (string name in names)
                request.Resources.Add(new() { ResourceType = Topic, ResourceName = name, ConfigurationKeys = keys?.ToList() });
            foreach (DescribeConfigsResponse.DescribeConfigsResult result in (await cluster.AskAnyAsync(request, DescribeVersions)).Results)
            {
                KafkaError error = (KafkaError)result.ErrorCode;
                if (error == KafkaError.UnknownTopicOrPartition) continue;
                if (refused is not null && error != KafkaError.None && !error.IsRetriable()) refused(result.ResourceName, error);
                else settings[result.ResourceName] = TopicSettings.Of(result.ResourceName).RowsOf(explains: false, result);
            }
        }

        return settings;
    }

    private DescribeConfigsRequest DescribeRequest(bool explains) => new()
    {
        Resources = [new() { ResourceType = (sbyte)Kind, ResourceName = Name, ConfigurationKeys = null }],
        IncludeDocumentation = explains,
    };

    private IReadOnlyList<SettingRow> RowsOf(bool explains, DescribeConfigsResponse answer) => RowsOf(explains, answer.Results[0]);

    private IReadOnlyList<SettingRow> RowsOf(bool explains, DescribeConfigsResponse.DescribeConfigsResult result)
    {
        Refusal.ThrowIfError(Subject, result.ErrorCode, result.ErrorMessage);
        return
        [
            .. result.Configs.OrderBy(one => one.Name, StringComparer.Ordinal).Select(one => new SettingRow(
                one.Name, one.IsSensitive ? null : one.Value, SourceOf(one.ConfigSource), explains ? one.Documentation : null,
                one.ReadOnly, one.IsSensitive)),
        ];
    }

    /// <param name="changes">The new values, which may have units, such as 7d or 1GB. Null gives a setting its default.</param>
    /// <param name="isDry">True to let the broker only check the changes.</param>
    /// <exception cref="ClientException">The broker refuses.</exception>
    public Task AlterAsync(KafkaCluster cluster, IEnumerable<(string Name, string? Value)> changes, bool isDry = false) => AlterAsync(
        cluster,
        changes.Select(one => one.Value is null
            ? new ConfigChange(one.Name, ConfigOperation.Delete, null)
            : new ConfigChange(one.Name, ConfigOperation.Set, Amounts.ToBrokerValue(one.Name, one.Value))),
        isDry);

    /// <exception cref="ClientException">The broker refuses.</exception>
    public async Task AlterAsync(KafkaCluster cluster, IEnumerable<ConfigChange> changes, bool isDry = false)
    {
        IncrementalAlterConfigsRequest request = new()
        {
            Resources = [new() { ResourceType = (sbyte)Kind, ResourceName = Name }],
            ValidateOnly = isDry,
        };
        foreach ((string name, ConfigOperation operation, string? value) in changes)
            request.Resources[0].Configs.Add(new() { Name = name, ConfigOperation = (sbyte)operation, Value = value });
        IncrementalAlterConfigsResponse answer = await (await ConnectAsync(cluster)).AskAsync(request, AlterVersion);
        Refusal.ThrowIfError(Subject, answer.Responses[0].ErrorCode, answer.Responses[0].ErrorMessage);
    }

    private async Task<ClientConnection> ConnectAsync(KafkaCluster cluster)
    {
        if (Broker is not { } id) return await cluster.AnyBrokerAsync();
        IReadOnlyList<int> running = await cluster.BrokerIdsAsync();
        return running.Contains(id)
            ? await cluster.BrokerAsync(id)
            : throw new ClientException($"broker {id} does not run in this cluster. These brokers do: {string.Join(", ", running.Order())}")
            {
                Error = KafkaError.BrokerNotAvailable,
            };
    }

    // The numbers are those of Kafka's ConfigSource: 1, 7 and 8 are set for a topic, a metrics subscription and a group; 2 is set for one
    // broker, and 3 for all brokers; 4 comes from the broker's configuration file; 5 is the default.
    private string SourceOf(sbyte source) => (source, Kind) switch
    {
        (1 or 7 or 8, _) => OwnSource,
        (3, ConfigResourceKind.Broker) => "cluster",
        (4, ConfigResourceKind.Broker) => "file",
        (5, _) => "default",
        _ => "broker",
    };
}
