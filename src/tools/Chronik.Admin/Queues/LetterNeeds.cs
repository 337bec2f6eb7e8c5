using System.Runtime.InteropServices;
using Chronik.Client;
using Chronik.Model;

namespace Chronik.Admin;

/// <summary>The records that the open letters of one topic need: the letters themselves, and some originals. Not thread-safe.</summary>
/// <remarks>
/// A letter needs its original if it has no copy. With ACLs every letter does, because only the original shows that it is not forged.
/// While the marks stay the same, a refresh reads only the new letters.
/// </remarks>
/// <param name="idOf">The present id of a topic; null if there is no such topic.</param>
internal sealed class LetterNeeds(string topic, bool hasAcls, Func<string, TopicId?> idOf)
{
    private readonly Dictionary<int, ReadPartition> _partitions = [];

    /// <exception cref="ClientException">The topic is missing, or its letters or marks cannot be read.</exception>
    public async Task RefreshAsync(KafkaCluster cluster)
    {
        LetterMarks marks = await LetterMarks.ReadAsync(cluster, topic);
        int[] numbers = (await cluster.TopicAsync(topic)).ChoosePartitions(named: null);
        Dictionary<int, long> arrived = await PartitionOffsets.ListAsync(cluster, topic, numbers, PartitionOffsets.End, isCommitted: false);
        foreach ((int number, long start, long end) in (await LetterRange.FromAsync(cluster, topic, Position.Start)).Parts)
        {
            if (end < arrived.GetValueOrDefault(number)) throw new ClientException($"an open transaction hides letters in {topic}");
            string marked = marks[number].Pack();
            if (_partitions.GetValueOrDefault(number) is not { } read || read.Marks != marked || read.FirstOpen < start)
                _partitions[number] = read = new ReadPartition(marked) { End = start };
            LetterRange unread = marks.Narrow(new LetterRange(topic, [new(number, Math.Max(start, read.End), end)]));
            await foreach (List<DeadLetter> page in unread.ReadAsync(cluster, (at, in _, in record) => DeadLetter.Read(at, record)))
            {
                foreach (DeadLetter letter in page.Where(letter => !marks.IsMarked(letter))) Add(read, letter);
                if (page.Count > 0) read.End = page[^1].Offset + 1; // A refresh that fails continues here.
            }

            read.End = end;
        }
    }

    /// <summary>The first offset of a partition that is needed, from an offset on; null if there is none.</summary>
    public long? FirstIn(TopicPartition partition, long from)
    {
        if (partition.Topic != topic)
        {
            return _partitions.Values.SelectMany(read => read.Originals.GetValueOrDefault(partition) ?? [])
                .Where(offset => offset >= from).Min(offset => (long?)offset);
        }

        return _partitions.GetValueOrDefault(partition.Partition) is { } own ? own.FirstOpen ?? own.End : from;
    }

    private void Add(ReadPartition read, DeadLetter letter)
    {
        read.FirstOpen ??= letter.Offset;
        if (letter.Origin is not { } origin || (letter.HasCopy && !hasAcls) || idOf(origin.Topic) is not { } id) return;
        if (letter.TopicId is { } named && named != $"{id}") return; // The topic was created again.
        (CollectionsMarshal.GetValueRefOrAddDefault(read.Originals, new(origin.Topic, origin.Partition), out _) ??= []).Add(origin.Offset);
    }

    /// <param name="Marks">The text of the marks by which the letters before <see cref="End"/> were judged.</param>
    private sealed record ReadPartition(string Marks)
    {
        public long End { get; set; }

        public long? FirstOpen { get; set; }

        public Dictionary<TopicPartition, List<long>> Originals { get; } = [];
    }
}
