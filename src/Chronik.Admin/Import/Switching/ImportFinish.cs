using Chronik.Client;
using Chronik.Metadata;
using Chronik.Model;
using Chronik.Protocol;

namespace Chronik.Admin;

/// <summary>Opens imported topics for producers, once the source is quiet and all of it is here. It may be repeated.</summary>
/// <param name="quiet">How long the source must not have grown.</param>
/// <param name="verify">Compares a compacted topic, whose copy may have missed a tombstone; null to skip that.</param>
internal sealed class ImportFinish(
    ImportClusters clusters, TimeSpan quiet, Func<ImportStatus, Task<VerifiedTopic>>? verify, Action<string> note)
{
    private Dictionary<TopicPartition, long> _sourceEnds = [];

    /// <exception cref="ClientException">A topic is not ready. Then none is opened.</exception>
    public async Task RunAsync(IReadOnlyCollection<string> names)
    {
        IReadOnlyList<ImportStatus> topics = await ImportStatus.ReadWithNextAsync(clusters, names);
        topics = await ImportStatus.WaitAsync(clusters, topics, topic => topic.LacksPartitions ? 1 : 0, note);
        Deadline quietAt = Deadline.In(quiet);
        await RequireNoTransactionAsync(topics);
        _sourceEnds = topics.SelectMany(topic => topic.Partitions).ToDictionary(copy => copy.Name, copy => copy.SourceEnd);
        topics = await ImportStatus.WaitAsync(clusters, topics, Missing, note);
        foreach (ImportStatus topic in topics.Where(one => one.Topic is { IsImporting: true, IsCompacted: true }))
        {
            if (verify is not null && (await verify(topic)).Differences is [var first, ..])
                throw new ClientException($"{topic.Topic.Name}: {first}. {CopyCheck.Remedy}.");
        }

        IReadOnlyList<SourceGroup> groups = [.. (await SourceGroup.ListAsync(clusters, names)).Where(group => !group.IsMoved)];
        await Task.Delay(quietAt.Left, clusters.Stop);
        topics = await ImportStatus.WaitAsync(clusters, await ImportStatus.ReadAsync(clusters, names), Missing, note);
        foreach (string warning in topics.SelectMany(topic => topic.Warnings())) note(warning);
        foreach (ImportStatus topic in topics.Where(one => one.Topic.IsImporting)) await OpenAsync(topic.Topic.Name);

        // Groups come last, because producers wait for the opening, and a refused command must have moved no group.
        foreach (SourceGroup group in groups) await MoveAsync(group, topics);
    }

    /// <exception cref="ClientException">The source has grown.</exception>
    private long Missing(ImportStatus topic)
    {
        foreach (PartitionCopy copy in topic.Partitions)
        {
            long before = _sourceEnds.GetValueOrDefault(copy.Name);
            if (copy.SourceEnd == before) continue;
            throw new ClientException(
                $"{copy.Name}: the source still grows, from offset {before} to {copy.SourceEnd}. Stop its producers, or move them here.");
        }

        return topic.Partitions.Sum(copy => Math.Max(0, copy.SourceEnd - copy.End)) + (topic.LacksPartitions ? 1 : 0);
    }

    private async Task RequireNoTransactionAsync(IEnumerable<ImportStatus> topics)
    {
        if (topics.SelectMany(topic => topic.Unstable).FirstOrDefault() is not { } copy) return;
        string owner = await FindOwnerAsync(copy.Name) is { } found ? $" of {found}" : "";
        throw new ClientException(
            $"{copy.Name}: the source has an open transaction{owner}, from offset {copy.SourceStableEnd} on. "
            + "Let it end, or run `chronik transaction abort` there.");
    }

    /// <summary>Null if the source does not tell.</summary>
    private async Task<string?> FindOwnerAsync(TopicPartition name)
    {
        if (!await (await clusters.Source.AnyBrokerAsync()).ServesAsync(ApiKey.ListTransactions, version: 0)) return null;
        if ((await KnownTransactions.ListAsync(clusters.Source)).FirstOrDefault(one => one.Partitions.Contains(name)) is { } known)
            return $"producer {known.ProducerId} with the transactional.id {known.Id}";
        IReadOnlyList<HangingTransaction> unknown = await HangingTransactions.FindAsync(clusters.Source, name.Topic);
        return unknown.FirstOrDefault(one => one.Partition == name.Partition) is { } open ? $"producer {open.ProducerId}" : null;
    }

    private Task OpenAsync(string topic) => clusters.Target.RetryAsync(topic, async () =>
    {
        await TopicSettings.AlterAsync(clusters.Target, topic, [(ImportConfigs.Source, null)]);
        return (true, KafkaError.None);
    });

    /// <summary>A group that cannot move now loses nothing: <c>import group</c> also works after the import.</summary>
    private async Task MoveAsync(SourceGroup group, IReadOnlyList<ImportStatus> topics)
    {
        try
        {
            if (group.IsRunning is null) throw new ClientException($"{group.Group}: the source cannot tell whether its consumers run.");
            await new GroupImport(clusters, group.Group, note).RunAsync(topics);
            note($"copied the offsets of the group {group.Group} in {Words.FirstFew(group.Topics)}");
        }
        catch (ClientException e)
        {
            note($"a group is not moved, and needs `chronik import group`: {e.Message}");
        }
    }
}
