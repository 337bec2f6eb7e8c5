using Chronik.Client;

namespace Chronik.Admin;

/// <summary>Finds what would stop a copy in the source's logs: a first batch of an old format, or a hanging transaction.</summary>
/// <param name="note">Gets topics or partitions, and a text about them.</param>
internal sealed class RecordSurvey(ImportClusters clusters, Action<IEnumerable<string>, string> note)
{
    private const int TopicsInRound = 64;
    private const int TopicsWithOwnRequests = 20; // Asking whether a topic's transactions hang takes several requests to each broker.

    private static readonly TimeSpan PauseMax = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ReadTimeMax = TimeSpan.FromSeconds(10);

    public async Task RunAsync(IReadOnlyList<ImportTopic> topics)
    {
        using LeaderRequests source = LeaderRequests.ToSource(clusters);
        source.PauseMax = PauseMax;
        PartitionCopy[] all = [.. topics.Where(topic => !topic.IsOrdinary).SelectMany(PartitionsOf)];
        await source.ListOffsetsAsync(all, PartitionOffsets.Start, (copy, offset) => copy.SourceStart = copy.Position = offset);
        await CopyCheck.ListSourceEndsAsync(source, all);
        PartitionCopy[] held = [.. all.Where(copy => copy is { IsHealthy: true, HeldOffsets: > 0 })];

        HashSet<string> fresh = [.. topics.Where(topic => topic.Copy is null).Select(topic => topic.Name)];
        await ReadFirstBatchesAsync(source, [.. all.Where(copy => fresh.Contains(copy.Name.Topic))]);
        await NoteTransactionsAsync(held);
    }

    private static IEnumerable<PartitionCopy> PartitionsOf(ImportTopic topic) =>
        from index in Enumerable.Range(0, topic.Original!.Partitions)
        let leader = topic.Original!.LeaderOf(index)
        select new PartitionCopy(new(new(topic.Name, index), topic.SourceId, topic.IsCompacted, leader, Target: default));

    /// <summary>A broker sends only whole batches. So each topic is judged by its oldest partition that has records.</summary>
    private async Task ReadFirstBatchesAsync(LeaderRequests source, PartitionCopy[] copies)
    {
        Deadline end = Deadline.In(ReadTimeMax);
        PartitionCopy[] samples = [.. copies.Where(copy => copy is { IsHealthy: true, Lag: > 0 }).DistinctBy(copy => copy.Name.Topic)];
        foreach (PartitionCopy[] round in samples.Chunk(TopicsInRound))
        {
            bool isLate = end.HasPassed;
            foreach (PartitionCopy copy in round) (copy.IsChecked, copy.IsCheckCutShort) = (!isLate, isLate);
            await CopyCheck.CheckNextAsync(source, round);
        }

        NoteAlike(copy => copy.StopReason, "the copy would stop");
        NoteAlike(copy => copy.Problem, "the format of the records is not checked");
        note(
            copies.Where(copy => copy.IsCheckCutShort).Select(copy => copy.Name.Topic),
            "the format of the records is not checked, because the source is slow or has a quota");

        void NoteAlike(Func<PartitionCopy, string?> reasonOf, string text)
        {
            IEnumerable<PartitionCopy> failed = copies.Where(copy => reasonOf(copy) is not null).DistinctBy(copy => copy.Name.Topic);
            foreach (IGrouping<string?, string> alike in failed.GroupBy(reasonOf, copy => copy.Name.Topic))
                note(alike, $"{text}: {alike.Key}");
        }
    }

    private async Task NoteTransactionsAsync(PartitionCopy[] held)
    {
        // The oldest transactions come first, as far as the offsets behind them tell.
        string[] topics = [.. held.OrderByDescending(copy => copy.HeldOffsets).Select(copy => copy.Name.Topic).Distinct()];
        List<string> inDoubt = [.. topics.Skip(TopicsWithOwnRequests)];
        foreach (string topic in topics.Take(TopicsWithOwnRequests))
        {
            try
            {
                foreach (HangingTransaction one in await HangingTransactions.FindAsync(clusters.Source, topic))
                {
                    note([$"{topic}-{one.Partition}"],
                        $"the copy cannot pass offset {one.StartOffset}, where producer {one.ProducerId} has a hanging transaction: "
                        + "no coordinator shows it. `chronik transaction abort` ends it at the source");
                }
            }
            catch (Exception e) when (e is ClientException or ConnectionLostException)
            {
                inDoubt.Add(topic);
            }
        }

        note(inDoubt, "a transaction is open at the source, and it is unknown whether it hangs. The copy cannot pass it until it ends");
    }
}
