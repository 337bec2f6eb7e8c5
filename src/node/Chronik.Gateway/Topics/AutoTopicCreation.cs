using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Gateway.Access;
using Chronik.Gateway.Network;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Security;

namespace Chronik.Gateway.Topics;

/// <summary>Creates topics that a request needs, although it does not ask for that. The client's permissions and quota count.</summary>
internal sealed class AutoTopicCreation(GatewayServices services)
{
    // Short, because the connection's next requests wait for this one. The client repeats the request.
    private static readonly TimeSpan CreationTimeout = TimeSpan.FromSeconds(1);

    /// <returns>The topics that do not exist yet, with the reason.</returns>
    public async Task<IReadOnlyDictionary<string, ItemResult>> CreateAsync(Request request, IReadOnlyList<NewTopic> missing)
    {
        Dictionary<string, ItemResult> refused = new(StringComparer.Ordinal);
        List<NewTopic> allowed = [];
        CreationAccess creation = new(services.Access, services.Node.Metadata, request.Connection.Client);
        foreach (NewTopic topic in missing)
        {
            ItemResult? refusal = MayCreate(request, topic.Name)
                ? creation.FindRefusal(topic)
                : new(KafkaError.TopicAuthorizationFailed, $"the client may not create topic {topic.Name}");
            if (refusal is null) allowed.Add(topic);
            else if (refusal.Error != KafkaError.TopicAlreadyExists) refused[topic.Name] = refusal;
        }

        if (allowed.Count == 0) return refused;
        try
        {
            IReadOnlyList<ItemResult> results =
                await services.Node.SubmitAsync(new CreateTopics(allowed), CreationTimeout).ConfigureAwait(false);
            for (int i = 0; i < allowed.Count; i++)
                if (results[i].Error is not (KafkaError.None or KafkaError.TopicAlreadyExists)) refused[allowed[i].Name] = results[i];
            TopicResult[] created = [.. results.OfType<TopicResult>().Where(result => result.Error == KafkaError.None)];

            // The topics exist already, so the quota may only pause the client. short.MaxValue means that no version is refused.
            request.Connection.Quota.CountChanges(request, created, topic => topic.PartitionCount, strictSince: short.MaxValue);
        }
        catch (Exception failure) when (failure is TimeoutException or AskTimeoutException or MetadataAppendException)
        {
            // The topics may still be created.
            foreach (NewTopic topic in allowed) refused[topic.Name] = new(KafkaError.LeaderNotAvailable, failure.Message);
        }

        return refused;
    }

    private bool MayCreate(Request request, string topic)
    {
        Client client = request.Connection.Client;
        return services.Access.Allows(client, AclOperation.Create, AclResourceType.Cluster, AclRule.ClusterName, isAudited: false)
            || services.Access.Allows(client, AclOperation.Create, AclResourceType.Topic, topic);
    }
}
