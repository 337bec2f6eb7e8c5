using Chronik.Admin;
using Chronik.Broker.Partitions;
using Chronik.Client;
using Chronik.Model;
using Chronik.Replication;
using static Chronik.Server.Tests.Api.ConsoleBroker;

namespace Chronik.Server.Tests.Page;

/// <summary>Gives a share group 4 waiting, 3 running, 2 retrying and 1 rejected job in each partition of a new topic.</summary>
internal static class BusyQueue
{
    /// <param name="hosts">The topic gets one partition for each.</param>
    public static Task CreateAsync(ChronikHost[] hosts, string group, string topic, string user = "ANONYMOUS") =>
        CreateAsync(hosts, group, topic, user, key: null, Work);

    /// <summary>Instead, the group has order, and all jobs have one key. The first one runs.</summary>
    public static Task CreateBlockedAsync(ChronikHost host, string group, string topic, string key, string user) =>
        CreateAsync([host], group, topic, user, key, WorkInOrder);

    private static async Task CreateAsync(
        ChronikHost[] hosts, string group, string topic, string user, string? key, Action<Partition, string> work)
    {
        await TestCluster.CreateTopicAsync(hosts[0].Node!, topic, hosts.Length, replicas: 1);
        using KafkaCluster kafka = Connect(hosts[0], user);
        for (int i = 0; i < hosts.Length; i++)
        {
            Producer producer = await Producer.OpenAsync(kafka, await kafka.TopicAsync(topic, [i]), default);
            foreach (NewRecord job in Enumerable.Repeat(Record(key, "job"), 10)) await producer.AddAsync(job, i);
            await producer.FlushAsync();
            await new GroupReset(group, IsShared: true, [new ResetRow(topic, i, null, 0)]).ApplyAsync(kafka);
            work(hosts.Select(host => host.Node!.Find(new TopicPartition(topic, i))).OfType<Partition>().Single(), group);
        }
    }

    private static void Work(Partition partition, string group)
    {
        KafkaOffset first = KafkaOffset.Zero;
        ShareMember member = new("member", 1);
        Reader reader = new();
        partition.Share(new AwaitShares(group, new ShareTerms { LockMs = 600_000 }, reader));
        partition.Share(new AcquireShares(group, reader, member, [new(first, first + 10, HasRecords: true)], 6, IsExact: true, _ => { }));
        partition.Share(new AcknowledgeShares(
            group, member, [new(first, first + 1, AcknowledgeType.Reject), new(first + 1, first + 3, AcknowledgeType.Release)], _ => { }));
    }

    private static void WorkInOrder(Partition partition, string group)
    {
        KafkaOffset first = KafkaOffset.Zero;
        BatchKeys keys = new(first, first + 10, [.. Enumerable.Range(0, 10).Select(i => new RecordKey(first + i, Hash: 7))]);
        FoundBatch batch = new(first, first + 10, HasRecords: true) { Keys = keys };
        AcquireShares acquire = new(group, new Reader(), new ShareMember("member", 1), [batch], 6, IsExact: true, _ => { });
        partition.Share(acquire with { Terms = new ShareTerms { LockMs = 600_000, OrdersByKey = true } });
    }

    private sealed class Reader : IShareReader
    {
        public void Offer(KafkaError error, KafkaOffset? from)
        {
        }
    }
}
