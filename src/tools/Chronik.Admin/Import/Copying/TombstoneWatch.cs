namespace Chronik.Admin;

/// <summary>Keeps the <see cref="ExactTime"/> of compacted copies current, for as long as the importer can vouch for it.</summary>
internal sealed class TombstoneWatch(ImportClusters clusters, Action<string> note)
{
    private readonly HashSet<string> _doubted = [];

    /// <param name="copies">Of all topics.</param>
    public async Task UpdateAsync(IEnumerable<ImportTopic> topics, IEnumerable<PartitionCopy> copies)
    {
        ILookup<string, PartitionCopy> byTopic = copies.ToLookup(copy => copy.Name.Topic);
        foreach (ImportTopic topic in topics.Where(one => one is { IsImporting: true, IsCompacted: true, Original: not null }))
        {
            PartitionCopy[] partitions = [.. byTopic[topic.Name]];
            if (partitions.Length == topic.Original!.Partitions) await UpdateAsync(topic, partitions);
        }
    }

    private async Task UpdateAsync(ImportTopic topic, PartitionCopy[] partitions)
    {
        // The source may have been truncated meanwhile, and only a comparison of all keys would show that.
        if (Array.FindAll(partitions, copy => copy.IsLastRecordGone) is [_, ..] unproven)
        {
            await ExactTime.TryWriteAsync(clusters, topic, atMs: null);
            foreach (PartitionCopy copy in unproven) (copy.IsLastRecordGone, copy.EmptyAtMs) = (false, 0);
            Doubt(topic.Name);
            return;
        }

        long emptyAtMs = partitions.Min(copy => copy.EmptyAtMs);
        long exactAtMs = Math.Max(ExactTime.Of(topic), emptyAtMs);
        if (!ExactTime.IsRecent(topic) && !ExactTime.IsRecent(topic, emptyAtMs))
        {
            if (exactAtMs > 0) Doubt(topic.Name);
            return;
        }

        _doubted.Remove(topic.Name);
        exactAtMs = Math.Max(exactAtMs, partitions.Min(copy => copy.CaughtUpAtMs));
        if (ExactTime.IsWorthWriting(topic, exactAtMs)) await ExactTime.TryWriteAsync(clusters, topic, exactAtMs);

        // From here on only the setting counts, because a comparison removes it when it finds a difference.
        foreach (PartitionCopy copy in partitions) copy.EmptyAtMs = 0;
    }

    private void Doubt(string topic)
    {
        if (_doubted.Add(topic))
            note($"{topic}: the source may have removed a tombstone before it was copied. `chronik import status` checks that");
    }
}
