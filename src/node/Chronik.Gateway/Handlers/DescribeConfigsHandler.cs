using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.Clients;
using Chronik.Protocol.Messages;

namespace Chronik.Gateway.Handlers;

/// <summary>DescribeConfigs: the configs of a topic, broker, group or client metrics subscription, and the source of each value.</summary>
internal sealed class DescribeConfigsHandler(GatewayServices services)
    : ApiHandler<DescribeConfigsRequest, DescribeConfigsResponse>(services, ApiKey.DescribeConfigs)
{
    private const double MemoryPerByte = 1.2; // Resources share the objects of equal configs, so the encoded answer is nearly all.

    protected override void Authorize(DescribeConfigsRequest body, RequestAccess<DescribeConfigsResponse> access)
    {
        // Chronik's tools ask for the addresses of the HTTP port and of the schema registry as if they were configs.
        // Every client may ask for the registry's address.
        if (HttpPortRequest.Matches(body, HttpPortRequest.RegistryKey))
        {
            access.RequireNothing();
            return;
        }

        // Describe on the cluster allows reading its status over HTTP, so it also allows asking for the HTTP port.
        if (HttpPortRequest.Matches(body) && access.Allows(AclOperation.Describe, AclResource.Cluster, isAudited: false)) return;
        access.Filter(
            body.Resources, AclOperation.DescribeConfigs, asked => AclResource.OfConfigs(asked.ResourceType, asked.ResourceName),
            (answer, asked, error) => answer.Results.Add(EmptyResult(asked, error, null)));
    }

    protected override async ValueTask<DescribeConfigsResponse> HandleAsync(DescribeConfigsRequest body, Request request)
    {
        DescribeConfigsResponse response = new();
        LongAnswer answer = new(request, MemoryPerByte);
        Dictionary<(sbyte, string, string?, ConfigSource), DescribeConfigsResponse.DescribeConfigsResourceResult> described = [];
        foreach (DescribeConfigsRequest.DescribeConfigsResource asked in body.Resources)
        {
            DescribeConfigsResponse.DescribeConfigsResult result = EmptyResult(asked, KafkaError.None, null);
            (IReadOnlyList<ConfigDescription> configs, KafkaError error, string? message) = Find(asked);
            result.ErrorCode = (short)error;
            result.ErrorMessage = message;
            HashSet<string>? wanted = asked.ConfigurationKeys is { Count: > 0 } keys ? [.. keys] : null;
            foreach (ConfigDescription config in configs.Where(config => wanted?.Contains(config.Key.Name) != false))
                result.Configs.Add(DescribeOnce(asked.ResourceType, config));

            if (HttpPortRequest.Matches(body) && request.Connection.Listener.HttpAddress is { } http)
                result.Configs.Add(DescribePort(HttpPortRequest.Key, http));
            if (HttpPortRequest.Matches(body, HttpPortRequest.RegistryKey) && request.Connection.Listener.RegistryAddress is { } registry)
                result.Configs.Add(DescribePort(HttpPortRequest.RegistryKey, registry));
            response.Results.Add(result);
            await answer.CountAsync(result.Write).ConfigureAwait(false);
        }

        return response;

        DescribeConfigsResponse.DescribeConfigsResourceResult DescribeOnce(sbyte resourceType, ConfigDescription config)
        {
            (sbyte, string, string?, ConfigSource) key = (resourceType, config.Key.Name, config.Value, config.Source);
            bool isKnown = described.TryGetValue(key, out DescribeConfigsResponse.DescribeConfigsResourceResult? known)
                && known.ReadOnly == config.IsReadOnly && (!body.IncludeSynonyms || AreSame(known.Synonyms, config.Synonyms));
            return isKnown ? known! : described[key] = Describe(config, body);
        }
    }

    protected override DescribeConfigsResponse TooLarge(DescribeConfigsRequest body, Request request, string reason) =>
        new() { Results = [.. body.Resources.Select(asked => EmptyResult(asked, KafkaError.InvalidRequest, reason))] };

    protected override DescribeConfigsResponse Failure(DescribeConfigsRequest body, Request request, KafkaError error) =>
        new() { Results = [.. body.Resources.Select(asked => EmptyResult(asked, error, null))] };

    private (IReadOnlyList<ConfigDescription> Configs, KafkaError Error, string? Message) Find(
        DescribeConfigsRequest.DescribeConfigsResource asked)
    {
        MetadataImage image = Services.Node.Metadata;
        switch ((ConfigResourceKind)asked.ResourceType)
        {
            case ConfigResourceKind.Topic:
                if (TopicNames.Refusal(asked.ResourceName) is { } refusal) return ([], KafkaError.InvalidTopicException, refusal);
                return image.Topics.TryGetValue(asked.ResourceName, out TopicImage? topic)
                    ? (TopicConfigs.Describe(image, topic, Services.Node.Id, Services.Node.Settings), KafkaError.None, null)
                    : ([], KafkaError.UnknownTopicOrPartition, null);
            case ConfigResourceKind.Broker when asked.ResourceName.Length == 0:
                return (BrokerConfigs.DescribeAllBrokers(image), KafkaError.None, null);
            case ConfigResourceKind.Broker:
                return asked.ResourceName == Services.Node.Id.ToString()
                    ? (BrokerConfigs.Describe(image, Services.Node.Id, Services.Node.Settings), KafkaError.None, null)
                    : ([], KafkaError.InvalidRequest, $"this is broker {Services.Node.Id}, not {asked.ResourceName}");
            case ConfigResourceKind.Group:
                return asked.ResourceName.Length == 0
                    ? ([], KafkaError.InvalidRequest, "Group name must not be empty")
                    : (GroupConfigs.Describe(image, asked.ResourceName, Services.Node.Id, Services.Node.Settings), KafkaError.None, null);
            case ConfigResourceKind.ClientMetrics:
                return asked.ResourceName.Length == 0
                    ? ([], KafkaError.InvalidRequest, "Client metrics subscription name must not be empty")
                    : (ClientMetricsConfigs.Describe(image, asked.ResourceName), KafkaError.None, null);
            default:
                return ([], KafkaError.InvalidRequest, $"resource type {asked.ResourceType} is not supported");
        }
    }

    private static bool AreSame(List<DescribeConfigsResponse.DescribeConfigsSynonym> described, IReadOnlyList<ConfigSynonym> synonyms) =>
        described.Select(one => new ConfigSynonym(one.Name, one.Value, (ConfigSource)one.Source)).SequenceEqual(synonyms);

    private static DescribeConfigsResponse.DescribeConfigsResourceResult Describe(ConfigDescription config, DescribeConfigsRequest body) =>
        new()
        {
            Name = config.Key.Name,
            Value = config.Value,
            ReadOnly = config.IsReadOnly,
            ConfigSource = (sbyte)config.Source,
            ConfigType = (sbyte)config.Key.Type,
            IsSensitive = config.Key.Type == ConfigType.Password,
            Documentation = body.IncludeDocumentation ? config.Key.Doc : null,
            Synonyms = body.IncludeSynonyms ? [.. config.Synonyms.Select(Describe)] : [],
        };

    private static DescribeConfigsResponse.DescribeConfigsResourceResult DescribePort(string key, string address) => new()
    {
        Name = key,
        Value = address,
        ReadOnly = true,
        ConfigSource = (sbyte)ConfigSource.StaticBroker,
        ConfigType = (sbyte)ConfigType.String,
    };

    private static DescribeConfigsResponse.DescribeConfigsSynonym Describe(ConfigSynonym synonym) =>
        new() { Name = synonym.Name, Value = synonym.Value, Source = (sbyte)synonym.Source };

    private static DescribeConfigsResponse.DescribeConfigsResult EmptyResult(
        DescribeConfigsRequest.DescribeConfigsResource asked, KafkaError error, string? message) =>
        new() { ErrorCode = (short)error, ErrorMessage = message, ResourceType = asked.ResourceType, ResourceName = asked.ResourceName };
}
