using Akka.Actor;
using Chronik.Broker.Controller;
using Chronik.Broker.Partitions;
using Chronik.Broker.Threads;
using Chronik.Groups;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Broker.Coordinators;

/// <summary>Finds the coordinators of groups and transactions, and passes requests to those on this node. Thread-safe.</summary>
internal sealed class CoordinatorRouter(
    NodeContext node, BrokerSettings settings, CommandRouter commands, LocalPartitions partitions, PartitionLocator locator,
    LocalCoordinators groupCoordinators, LocalCoordinators transactionCoordinators, TransactionRouter transactions, int expectedNodes)
{
    private static readonly TimeSpan InternalTopicTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CoordinatorTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _internalTopicLock = new();
    private readonly Dictionary<string, Task> _internalTopicCreations = [];

    public Task<(KafkaError Error, NodeId Coordinator)> FindGroupCoordinatorAsync(string groupId) =>
        FindCoordinatorAsync(TopicNames.ConsumerOffsets, groupId, groupCoordinators);

    public async Task<IResponseMessage?> AskGroupCoordinatorAsync(
        string groupId, IRequestMessage request, short version, RequestOrigin origin, KafkaOffset? confirmedAt = null)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(TopicNames.ConsumerOffsets, out TopicImage? topic)) return null;
        int number = GroupCoordinator.PartitionFor(groupId, topic.Partitions.Length);
        if (groupCoordinators.Find(number) is not { } coordinator || !Leads(topic, number)) return null;
        return await AskCoordinatorAsync(coordinator, new GroupRequest(request, version, origin, confirmedAt)).ConfigureAwait(false);
    }

    public async Task<IReadOnlyList<IResponseMessage>> AskAllGroupCoordinatorsAsync(
        IRequestMessage request, short version, RequestOrigin origin)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(TopicNames.ConsumerOffsets, out TopicImage? topic)) return [];
        IEnumerable<Task<IResponseMessage>> answers = groupCoordinators.All
            .Where(coordinator => Leads(topic, coordinator.Key))
            .Select(coordinator => AskCoordinatorAsync(coordinator.Value, new GroupRequest(request, version, origin)));
        return await Task.WhenAll(answers).ConfigureAwait(false);
    }

    public TopicPartition? OffsetsPartitionOf(string groupId) =>
        node.Metadata.Image.Topics.TryGetValue(TopicNames.ConsumerOffsets, out TopicImage? topic)
            ? new TopicPartition(topic.Name, GroupCoordinator.PartitionFor(groupId, topic.Partitions.Length))
            : null;

    public Task<(KafkaError Error, NodeId Coordinator)> FindTransactionCoordinatorAsync(string transactionalId) =>
        FindCoordinatorAsync(TopicNames.TransactionState, transactionalId, transactionCoordinators);

    public async Task<IResponseMessage?> AskTransactionCoordinatorAsync(
        string transactionalId, IRequestMessage request, short version, CancellationToken withdrawn) =>
        transactions.FindLocalCoordinator(transactionalId) is { } coordinator
            ? await AskCoordinatorAsync(coordinator, new TransactionRequest(request, version, withdrawn)).ConfigureAwait(false)
            : null;

    public async Task<IReadOnlyList<IResponseMessage>> AskAllTransactionCoordinatorsAsync(IRequestMessage request, short version)
    {
        if (!node.Metadata.Image.Topics.TryGetValue(TopicNames.TransactionState, out TopicImage? topic)) return [];
        IEnumerable<Task<IResponseMessage>> answers = transactionCoordinators.All
            .Where(coordinator => Leads(topic, coordinator.Key))
            .Select(coordinator => AskCoordinatorAsync(coordinator.Value, new TransactionRequest(request, version)));
        return await Task.WhenAll(answers).ConfigureAwait(false);
    }

    /// <summary>
    /// True when this node still leads the partition. A coordinator may not know yet that its replica has lost the leadership.
    /// </summary>
    private bool Leads(TopicImage topic, int partition) => partitions.Find(new PartitionId(topic.Id, partition)) is { View.IsLeader: true };

    /// <summary>Has no timeout, because a join or sync waits for the other members.</summary>
    private static Task<IResponseMessage> AskCoordinatorAsync(IActorRef coordinator, ICoordinatorRequest request) =>
        DirectAsk<IResponseMessage>.SendAsync(coordinator, request);

    private async Task<(KafkaError Error, NodeId Coordinator)> FindCoordinatorAsync(
        string name, string key, LocalCoordinators coordinators)
    {
        await EnsureTopicAsync(name).ConfigureAwait(false);
        if (!node.Metadata.Image.Topics.TryGetValue(name, out TopicImage? topic)) return (KafkaError.CoordinatorNotAvailable, NodeId.None);
        int number = GroupCoordinator.PartitionFor(key, topic.Partitions.Length);
        NodeId leader = locator.Locate(node.Metadata.Image, topic.Id, number)?.Leader ?? NodeId.None;
        bool isAvailable = leader == node.Self
            ? await coordinators.WaitForAsync(number, CoordinatorTimeout).ConfigureAwait(false)
            : leader.IsSome;
        return isAvailable ? (KafkaError.None, leader) : (KafkaError.CoordinatorNotAvailable, NodeId.None);
    }

    /// <summary>
    /// Creates a topic of the broker if necessary. The topic is in the metadata before its partitions have leaders. So all requests wait
    /// for the same creation.
    /// </summary>
    public Task EnsureTopicAsync(string name)
    {
        lock (_internalTopicLock)
        {
            if (_internalTopicCreations.GetValueOrDefault(name, Task.CompletedTask) is { IsCompleted: false } creation) return creation;
            if (node.Metadata.Image.Topics.ContainsKey(name)) return Task.CompletedTask;
            Task started = CreateTopicAsync(name);
            _internalTopicCreations[name] = started;
            return started;
        }
    }

    /// <summary>Completes when the partitions have leaders. Ignores failures: the client gets an error and retries.</summary>
    private async Task CreateTopicAsync(string name)
    {
        try
        {
            NewTopic topic = name switch
            {
                TopicNames.ConsumerOffsets => InternalTopics.ConsumerOffsets(node.Metadata.Image, node.Self, settings, expectedNodes),
                TopicNames.TransactionState => InternalTopics.TransactionState(node.Metadata.Image, node.Self, settings, expectedNodes),
                _ => SchemasTopic.BuildNewTopic(node.Metadata.Image, node.Self, settings, expectedNodes),
            };
            await commands.SubmitAsync(new CreateTopics([topic]), InternalTopicTimeout).ConfigureAwait(false);
        }
        catch (Exception e) when (e is TimeoutException or AskTimeoutException or MetadataAppendException)
        {
        }
    }
}
