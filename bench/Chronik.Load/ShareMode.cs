using System.Buffers.Text;
using System.Diagnostics;
using Chronik.Model;
using Chronik.Protocol.Messages;
using Assignment = Chronik.Protocol.Messages.ShareGroupHeartbeatResponse.TopicPartitions;

namespace Chronik.Load;

/// <summary>
/// A new share group on a single broker reads the topic from its start. Each member fetches 500 records at a time, as Java's consumer does,
/// and accepts them with its next fetch.
/// </summary>
internal static class ShareMode
{
    private const int RecordsPerFetch = 500;
    private const sbyte Accept = 1;

    public static Report Run(LoadOptions options)
    {
        using Connection first = new(options);
        int partitions = first.EnsureTopic(options);
        long records = first.ListOffsets(options.Topic, partitions, -1).Sum() - first.ListOffsets(options.Topic, partitions, -2).Sum();
        string group = LoadMember.NewGroup(first, ("share.auto.offset.reset", "earliest"));
        string[] ids = [.. Enumerable.Range(0, options.Members).Select(_ => Base64Url.EncodeToString(Guid.NewGuid().ToByteArray()))];
        Assignment[] assigned = Join(first, group, ids, options.Topic, partitions);
        long accepted = 0;
        long began = Stopwatch.GetTimestamp();
        Task.WhenAll(ids.Select(
            (_, i) => Task.Factory.StartNew(() => Read(i), default, TaskCreationOptions.LongRunning, TaskScheduler.Default)))
            .GetAwaiter().GetResult();
        double seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        return new Report { ["mode"] = "share", ["records"] = accepted, ["records_s"] = Math.Round(accepted / seconds) };

        void Read(int member)
        {
            using Connection connection = new(options);
            ShareFetchRequest request = new()
            {
                GroupId = group,
                MemberId = ids[member],
                MaxWaitMs = 20,
                MinBytes = 1,
                MaxRecords = RecordsPerFetch,
                BatchSize = RecordsPerFetch,
                Topics = [new() { TopicId = assigned[member].TopicId }],
            };
            foreach (int partition in assigned[member].Partitions) request.Topics[0].Partitions.Add(new() { PartitionIndex = partition });
            for (long held = 0; Interlocked.Read(ref accepted) < records && Stopwatch.GetElapsedTime(began) < options.Duration;)
            {
                ShareFetchResponse response = connection.Ask(request, 1);
                if (response.ErrorCode != 0) throw new LoadException($"share fetch: {(KafkaError)response.ErrorCode}");
                Interlocked.Add(ref accepted, held);
                request.ShareSessionEpoch++;
                request.Topics[0].Partitions = [.. response.Responses.SelectMany(topic => topic.Partitions).Select(Accepting)];
                held = request.Topics[0].Partitions.SelectMany(one => one.AcknowledgementBatches)
                    .Sum(one => one.LastOffset - one.FirstOffset + 1);
            }
        }
    }

    private static ShareFetchRequest.FetchPartition Accepting(ShareFetchResponse.PartitionData data) => new()
    {
        PartitionIndex = (data.ErrorCode, data.AcknowledgeErrorCode) == (0, 0)
            ? data.PartitionIndex
            : throw new LoadException($"share fetch: {(KafkaError)data.ErrorCode}, accepting: {(KafkaError)data.AcknowledgeErrorCode}"),
        AcknowledgementBatches = data.AcquiredRecords.ConvertAll(range => new ShareFetchRequest.AcknowledgementBatch
        {
            FirstOffset = range.FirstOffset,
            LastOffset = range.LastOffset,
            AcknowledgeTypes = [Accept],
        }),
    };

    /// <summary>Sends heartbeats until all members know the same assignment, and that has all partitions.</summary>
    private static Assignment[] Join(Connection connection, string group, string[] ids, string topic, int partitions)
    {
        int[] epochs = new int[ids.Length];
        Assignment[] assigned = [.. ids.Select(_ => new Assignment())];
        for (int tries = 0; tries < 300; tries++, Thread.Sleep(100))
        {
            for (int i = 0; i < ids.Length; i++)
            {
                ShareGroupHeartbeatRequest request = new() { GroupId = group, MemberId = ids[i], MemberEpoch = epochs[i] };
                if (epochs[i] == 0) request.SubscribedTopicNames = [topic];
                ShareGroupHeartbeatResponse response = connection.Ask(request, 1);
                if (!LoadMember.IsAccepted(response.ErrorCode)) continue;
                epochs[i] = response.MemberEpoch;
                if (response.Assignment is { } assignment) assigned[i] = assignment.TopicPartitions.SingleOrDefault() ?? new Assignment();
            }

            bool isShared = epochs.Distinct().Count() == 1 && assigned.All(one => one.Partitions.Count > 0);
            if (isShared && assigned.SelectMany(one => one.Partitions).Distinct().Count() == partitions) return assigned;
        }

        throw new LoadException("the share group has not got its partitions after 30 s");
    }
}
