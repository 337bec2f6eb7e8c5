using System.Text;
using Chronik.Gateway.Access;
using Chronik.Gateway.Handlers;
using Chronik.Metadata;
using Chronik.Protocol;
using Chronik.Protocol.Messages;
using Chronik.Protocol.RecordBatches;
using Chronik.Security;
using Microsoft.Extensions.Logging.Abstractions;

namespace Chronik.Gateway.Tests;

/// <summary>No API serves a client without asking for its permissions, also one that is added later.</summary>
public sealed class PermissionTests
{
    private const int Samples = 150;
    private const string Secret = "secret-topic";

    /// <summary>Permissions that are asked for about answers. They depend on what the fake node has.</summary>
    private static readonly (ApiKey, AclOperation, AclResourceType)[] OfAnswers =
    [
        (ApiKey.CreateTopics, AclOperation.DescribeConfigs, AclResourceType.Topic),
        (ApiKey.ListGroups, AclOperation.Describe, AclResourceType.Group),
        (ApiKey.ListTransactions, AclOperation.Describe, AclResourceType.TransactionalId),
        (ApiKey.DescribeTransactions, AclOperation.Describe, AclResourceType.Topic),
        (ApiKey.ConsumerGroupDescribe, AclOperation.Describe, AclResourceType.Topic),
        (ApiKey.ShareGroupDescribe, AclOperation.Describe, AclResourceType.Topic),
        (ApiKey.DescribeShareGroupOffsets, AclOperation.Describe, AclResourceType.Topic),
        (ApiKey.StreamsGroupDescribe, AclOperation.Describe, AclResourceType.Topic),
        (ApiKey.StreamsGroupHeartbeat, AclOperation.Create, AclResourceType.Cluster),
        (ApiKey.StreamsGroupHeartbeat, AclOperation.Create, AclResourceType.Topic),
        (ApiKey.ShareAcknowledge, AclOperation.Read, AclResourceType.Topic), // Only in a session.
    ];

    [Fact]
    public async Task Every_API_asks_for_the_permissions_that_Kafka_demands()
    {
        RecordingAccess access = null!;
        await using GatewayHost host = await GatewayHost.StartAsync(access: node => access = new RecordingAccess(node));
        host.Node.CreateTopic("t", partitions: 2);
        host.Node.CreateTopic(Secret, RequestSamples.TopicId);
        Random random = new(1);
        foreach (ApiHandler api in host.Apis.All)
        {
            Assert.True(
                PermissionTable.Rows.TryGetValue(api.Key, out (AclOperation, AclResourceType)[]? permissions), $"{api.Key} has no row");
            access.Asked.Clear();
            for (int i = 0; i < Samples; i++)
            {
                // Permissions that are asked for only after others were granted show when some are granted.
                access.Granted = (_, _) => random.Next(2) == 0;
                await AskAsync(host, api, random);
            }

            access.Asked.UnionWith(permissions.Where(permission => OfAnswers.Contains((api.Key, permission.Item1, permission.Item2))));
            Assert.True(access.Asked.SetEquals(permissions), $"{api.Key} asks for {string.Join(", ", access.Asked)}");
        }
    }

    [Fact]
    [Trait("Tier", "2")]
    [Trait("Systems", "All")]
    public async Task A_client_without_permissions_learns_nothing_and_changes_nothing()
    {
        await using GatewayHost host = await GatewayHost.StartAsync(access: node => new RecordingAccess(node));
        host.Node.CreateTopic("t", partitions: 2);
        host.Node.CreateTopic(Secret, RequestSamples.TopicId);
        MetadataImage before = host.Node.Metadata;
        Random random = new(2);
        byte[] secret = Encoding.UTF8.GetBytes(Secret);
        foreach (ApiHandler api in host.Apis.All)
        {
            for (int i = 0; i < Samples; i++)
            {
                host.Node.Commands = 0;
                byte[]? answer = await AskAsync(host, api, random);
                Assert.False(answer.AsSpan().IndexOf(secret) >= 0, $"an answer to {api.Key} names the topic");
                Assert.True(host.Node.Commands == 0, $"{api.Key} is carried out");
            }
        }

        Assert.Same(before, host.Node.Metadata);
        await host.UntilMemoryIsFree();
    }

    private static async Task<byte[]?> AskAsync(GatewayHost host, ApiHandler api, Random random)
    {
        using KafkaClient client = await host.ConnectAsync();
        short version = (short)random.Next(api.MinVersion, api.MaxVersion + 1);
        await client.SendAsync(Sample(api.Key, random), version);
        return await client.ReceiveFrameAsync();
    }

    private static IRequestMessage Sample(ApiKey api, Random random)
    {
        if (api != ApiKey.Produce)
        {
            IRequestMessage request = RequestSamples.Fill(ApiVersionsTests.Empty(api), random);
            if (request is InitProducerIdRequest producer && random.Next(2) == 0) producer.TransactionalId = null;
            if (request is FetchRequest fetch)
            {
                fetch.SessionEpoch = -1;
                fetch.ReplicaId = fetch.ReplicaState.ReplicaId = random.Next(-1, 1);
            }

            if (request is StreamsGroupHeartbeatRequest streams)
                streams.Topology = new() { Subtopologies = [new() { SourceTopics = ["t"] }] };
            if (request is ShareFetchRequest share)
            {
                (share.GroupId, share.MemberId, share.ShareSessionEpoch) = ("group", "member", 0);
                foreach (ShareFetchRequest.FetchTopic topic in share.Topics)
                    foreach (ShareFetchRequest.FetchPartition partition in topic.Partitions) partition.AcknowledgementBatches.Clear();
            }

            return request;
        }

        RecordBatchBuilder batch = new() { IsTransactional = random.Next(2) == 0, ProducerId = 1, ProducerEpoch = 0, BaseSequence = 0 };
        ProduceRequest produce = KafkaClient.Produce("t", batch.Add(1_000, null, [1]).Build());
        produce.TransactionalId = random.Next(3) == 0 ? null : "id";
        produce.TopicData[0].TopicId = RequestSamples.TopicId;
        return produce;
    }

    /// <summary>Remembers what it was asked, and grants what a test says.</summary>
    private sealed class RecordingAccess(FakeNode node)
        : AccessControl(new AccessSettings { Mode = AccessMode.On }, node, new AuditLog(NullLogger.Instance, TimeProvider.System))
    {
        public HashSet<(AclOperation, AclResourceType)> Asked { get; } = [];

        public Func<AclOperation, AclResourceType, bool> Granted { get; set; } = (_, _) => false;

        protected override AclDecision Decide(Client client, AclOperation operation, AclResourceType type, string name) =>
            new(Ask(operation, type), AclReason.NoRule);

        protected override bool DecideAny(Client client, AclOperation operation, AclResourceType type) => Ask(operation, type);

        private bool Ask(AclOperation operation, AclResourceType type)
        {
            lock (Asked) Asked.Add((operation, type));
            return Granted(operation, type);
        }
    }
}
