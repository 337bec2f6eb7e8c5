using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Serialization;
using Chronik.Broker;
using Chronik.Model;
using Chronik.Protocol;
using Chronik.Protocol.RecordBatches;
using Chronik.Replication;
using Chronik.Storage;

namespace Chronik.WebConsole;

/// <summary>The offset from which a group reads on. The topic's id keeps it apart from a deleted topic of the same name.</summary>
internal readonly record struct ReadPosition(Guid Topic, int Partition, long Offset);

/// <summary>The first record at or after a position.</summary>
/// <param name="Timestamp">Negative if the record has none; null if there are only markers and aborted records.</param>
/// <param name="End">The search ended before this offset.</param>
internal sealed record UnreadRecord(long? Timestamp, long End);

internal sealed record UnreadRequest(string About, IReadOnlyList<ReadPosition> Positions);

/// <param name="Unread">One for each position.</param>
internal sealed record UnreadAnswer(IReadOnlyList<UnreadRecord?> Unread);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(UnreadRequest))]
[JsonSerializable(typeof(UnreadAnswer))]
internal sealed partial class UnreadJson : JsonSerializerContext;

/// <summary>Finds the first unread records in the replicas of this node. Only their timestamps leave the node.</summary>
internal static class UnreadRecords
{
    /// <summary>The subject of the request between nodes.</summary>
    public const string RequestSubject = "unread";

    /// <summary>In place of a producer id: no open transaction holds the position.</summary>
    public const long NoHolder = -1;

    private const int ReadBytes = 8 << 10;
    private const int ReadsMax = 8; // Markers and aborted records may come first.

    private static readonly TimeSpan TimeMax = TimeSpan.FromSeconds(0.25);

    /// <summary>Answers an <see cref="UnreadRequest"/> of another node.</summary>
    public static Task<JsonElement> AnswerAsync(ChronikNode node, JsonElement json) => Task.Run(() => JsonSerializer.SerializeToElement(
        new UnreadAnswer(Find(node, json.Deserialize(UnreadJson.Default.UnreadRequest)?.Positions ?? [])),
        UnreadJson.Default.UnreadAnswer));

    /// <summary>One result for each position. It is null if this node lacks the record, or if the time is up.</summary>
    public static UnreadRecord?[] Find(ChronikNode node, IReadOnlyList<ReadPosition> positions)
    {
        long began = Stopwatch.GetTimestamp();
        return [.. positions.Select(position => Stopwatch.GetElapsedTime(began) < TimeMax ? Find(node, position) : null)];
    }

    /// <summary>
    /// For each position: the producer whose open transaction keeps a consumer of committed records from reading on, or
    /// <see cref="NoHolder"/>. It is null if this node does not lead the partition, cannot read it, or if the time is up.
    /// </summary>
    public static long?[] HoldersOf(ChronikNode node, IReadOnlyList<ReadPosition> positions)
    {
        long began = Stopwatch.GetTimestamp();
        return [.. positions.Select(position => Stopwatch.GetElapsedTime(began) < TimeMax ? HolderOf(node, position) : null)];
    }

    private static long? HolderOf(ChronikNode node, ReadPosition position)
    {
        if (node.Find(new TopicId(position.Topic), position.Partition)?.View is not { IsLeader: true } view) return null;
        KafkaOffset stable = view.LastStableOffset;
        if (stable >= view.HighWatermark || position.Offset > stable.Value) return NoHolder;
        if (position.Offset < stable.Value)
        {
            // Many consumers commit the offset after their last record, so markers may lie between it and the transaction.
            if (Find(view, position.Offset, stable) is not { } before) return null;
            if (before.Timestamp is not null) return NoHolder;
        }

        return view.Transactions.Open.MinBy(open => view.Transactions.OpenSince(open.ProducerId).Value).ProducerId;
    }

    private static UnreadRecord? Find(ChronikNode node, ReadPosition position) =>
        node.Find(new TopicId(position.Topic), position.Partition)?.View is { } view
            ? Find(view, position.Offset, view.HighWatermark)
            : null;

    private static UnreadRecord? Find(PartitionView view, long offset, KafkaOffset end)
    {
        // Records before the local log's start are in the object store. The first record on the disk stands in for them: it is younger, so
        // its age is a lower bound.
        KafkaOffset next = new(Math.Max(offset, view.Log.LogStartOffset.Value));
        if (next >= end) return null;
        try
        {
            for (int i = 0; i < ReadsMax; i++)
            {
                UnreadRecord found = Read(view, next, end);
                if (found.Timestamp is not null || found.End >= end.Value) return found;
                next = new KafkaOffset(found.End);
            }
        }
        catch (Exception e) when (e is StorageException or ProtocolException or InvalidDataException)
        {
            // Then the age is unknown. A consumer that reads the batch gets the error.
        }

        return null;
    }

    private static UnreadRecord Read(PartitionView view, KafkaOffset from, KafkaOffset end)
    {
        BufferSlice batches = view.Log.ReadBatches(from, end, ReadBytes);
        if (batches.Length == 0) return new UnreadRecord(null, from.Value);
        try
        {
            long? timestamp = null;
            BatchWalk walk = BatchWalk.Holding(batches.Span, from);
            while (timestamp is null && walk.MoveNext()) timestamp = FirstTime(walk.Current, from, view);
            return new UnreadRecord(timestamp, walk.Next.Value);
        }
        finally
        {
            batches.Release();
        }
    }

    private static long? FirstTime(in RecordBatchView batch, KafkaOffset from, PartitionView view)
    {
        if (batch.IsControl || batch.RecordCount == 0) return null;
        if (batch.IsTransactional && view.Transactions.IsAborted(batch.ProducerId, batch.BaseOffset)) return null;
        foreach (RecordView record in batch.BoundedRecords())
        {
            if (record.Offset >= from) return record.Timestamp;
        }

        return null;
    }
}
