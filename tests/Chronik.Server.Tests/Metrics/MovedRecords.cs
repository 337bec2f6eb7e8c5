using Chronik.Broker.Partitions;
using Chronik.Gateway.Tests;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Replication;

namespace Chronik.Server.Tests.Metrics;

/// <summary>Lets a scheduled record and a dead letter wait for a missing topic, and then arrive.</summary>
internal static class MovedRecords
{
    private const string Target = "dlq.moved";
    private const string Group = "workers";

    public static async Task CauseAsync(ChronikHost host, MeterRecorder recorder)
    {
        await CreateAsync(Target, "errors.deadletterqueue.group.enable", "true");
        await CreateAsync("later", "schedule.target", Target);
        ConfigReplacement letters = new(ConfigResource.OfGroup(Group), [new("errors.deadletterqueue.topic.name", Target)]);
        await host.Node!.SubmitAsync(new AlterConfigs([letters]), Eventually.Timeout);
        await host.Node.SubmitAsync(new DeleteTopics([TopicReference.ByName(Target)]), Eventually.Timeout);
        using (KafkaClient client = await KafkaClient.ConnectAsync(host.KafkaEndpoints[0]))
            await client.CallAsync(KafkaClient.Produce("later", KafkaClient.Batch("a")), 9);
        RejectFirst(host.Node.Find(new TopicPartition("later", 0))!, Group);
        await MovedAsync("chronik.schedule.waiting", "chronik.dead.letters.waiting", "chronik.deliveries.blocked");
        await CreateAsync(Target, "errors.deadletterqueue.group.enable", "true");
        await MovedAsync("chronik.schedule.delivered", "chronik.dead.letters.written");

        Task CreateAsync(string topic, string key, string? value) =>
            TestCluster.CreateTopicAsync(host.Node!, topic, partitions: 1, replicas: 1, KeyValuePair.Create(key, value));

        Task MovedAsync(params string[] metrics) => Eventually.TrueAsync(() =>
        {
            recorder.Observe();
            return metrics.All(recorder.HasMoved);
        });
    }

    /// <summary>Lets a share group take the first record, and reject it.</summary>
    public static void RejectFirst(Partition partition, string group)
    {
        (KafkaOffset first, ShareMember member) = (KafkaOffset.Zero, new("member", 1));
        partition.Share(new CoordinatorOrder(group, ShareOrderKind.Begin, new LeaderEpoch(1), first, _ => { }));
        partition.Share(new AcquireShares(group, null!, member, [new(first, first + 1, HasRecords: true)], 1, IsExact: true, _ => { }));
        partition.Share(new AcknowledgeShares(group, member, [new(first, first + 1, AcknowledgeType.Reject)], _ => { }));
    }
}
