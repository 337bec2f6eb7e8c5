using System.Diagnostics;
using System.Text;
using Chronik.Model;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Client;

/// <summary>A record in a <see cref="TopicWriter"/>, from its arrival to its answer. The answer comes on the writer's thread.</summary>
internal abstract class PendingRecord
{
    private const int ObjectBytes = 400; // This object, its task, and their places in queues.

    private Activity? _span;
    private SendBuffer.TopicShare? _share;

    public long ArrivedAt { get; } = Stopwatch.GetTimestamp();

    public NewRecord Record { get; private set; }

    /// <summary>The sender's choice; null lets the key choose.</summary>
    public int? Partition { get; protected set; }

    /// <summary>True if the sender no longer wants the record to be written.</summary>
    public virtual bool IsCancelled => false;

    /// <summary>True if a topic with the broker's defaults would not do what the record asks.</summary>
    public bool NeedsSettings => Schedule is not null || ExpectedVersion is not null;

    protected Scheduling? Schedule { get; set; }

    protected virtual long? ExpectedVersion => null;

    private int Bytes => ObjectBytes + PartitionBatch.SizeOf(Record);

    /// <summary>Counts the record against a limit until its answer. Returns why there is no room; null if there is.</summary>
    public WriteFailure? Reserve(SendBuffer.TopicShare share)
    {
        WriteFailure? failure = share.Take(Bytes);
        if (failure is null) _share = share;
        return failure;
    }

    public bool IsOlderThan(TimeSpan age) => Stopwatch.GetElapsedTime(ArrivedAt) > age;

    public bool HasSameKey(PendingRecord other) =>
        Record.Key is { } key && other.Record.Key is { } otherKey && key.Span.SequenceEqual(otherKey.Span);

    /// <summary>Null if the topic can do what the record asks. A broker would take the headers for plain ones, without an error.</summary>
    public string? WhyUnfit(TopicInfo topic)
    {
        const string Target = TopicSettings.ScheduleTarget;
        if (Schedule is not null && topic.HasScheduleTarget is null) return Unreadable(Target, "Scheduled records");
        if (Schedule is not null && topic.HasScheduleTarget == false)
            return $"{topic.Name} has no setting {Target}, so the record would be delivered at once. Write to a Chronik topic that has it.";
        if (ExpectedVersion is not null && topic.HasVersions is null) return Unreadable("key.index", "Writes with a version");
        if (ExpectedVersion is not null && topic.HasVersions == false)
            return $"{topic.Name} lacks key.index=versions, so no version would be checked. Only a new Chronik topic can get that setting.";
        if (Partition < 0 || Partition >= topic.PartitionCount)
            return $"{topic.Name} has the partitions 0 to {topic.PartitionCount - 1}, and no partition {Partition}.";
        return null;

        string Unreadable(string setting, string records) =>
            $"{topic.Name}: the setting {setting} cannot be read. {records} need the permission DescribeConfigs on the topic: "
            + $"`{ShellCommand.Line(["acl", "allow", "USER", "--operation", "DescribeConfigs", "--topic", topic.Name])}`.";
    }

    /// <summary>Null for any partition.</summary>
    public int? ChoosePartition(WriteOptions options, TopicInfo topic)
    {
        if (Partition is { } chosen) return chosen;
        if (Record.Key is { } key && options.PartitionOf(key.Span, topic) is { } hashed) return hashed;

        // A schedule id is always hashed with the same partitioner. So a cancellation reaches the partition of the scheduled record, even
        // if the two producers have different options.
        string? id = Schedule?.Id ?? Schedule?.CancelledId;
        return id is null ? null : Partitioner.PartitionOf(Encoding.UTF8.GetBytes(id), topic.PartitionCount);
    }

    public void Confirm(int partition, long offset)
    {
        _share?.Return(Bytes);
        Traces.SetPosition(_span, partition, offset);
        Traces.EndSpan(_span);
        OnWritten(partition, offset);
    }

    public void Fail(WriteFailure failure) => FailWith(ExceptionOf(failure), failure.Error);

    public void FailWith(Exception reason, KafkaError brokersError = KafkaError.None)
    {
        _share?.Return(Bytes);
        SpanError error = brokersError == KafkaError.None ? SpanError.Of(reason) : new($"{brokersError}", reason.Message);
        Traces.EndSpan(_span, error);
        OnFailed(reason, error.Type);
    }

    /// <summary>Starts the record's span. Returns the sender's headers, with those for schedule, version and trace.</summary>
    protected KeyValuePair<string, byte[]?>[] Begin(Traces traces, ActivityContext parent, KeyValuePair<string, byte[]?>[] headers)
    {
        if (Schedule is not null) headers = Schedule.ApplyTo(headers);
        if (ExpectedVersion is { } version)
            headers = [.. headers.Where(header => header.Key != VersionHeader.Name), TextHeaders.Of(VersionHeader.Name, version + 1)];
        _span = traces.StartSend(parent, Partition, ref headers);
        return headers;
    }

    protected void SetRecord(byte[]? key, byte[]? value, KeyValuePair<string, byte[]?>[] headers, long? timestamp)
    {
        if (value is null) Traces.SetTombstone(_span);
        Record = new(MemoryOf(key), MemoryOf(value), headers, timestamp);
    }

    protected abstract Exception ExceptionOf(WriteFailure failure);

    protected abstract void OnWritten(int partition, long offset);

    /// <param name="errorType">OpenTelemetry's error.type.</param>
    protected abstract void OnFailed(Exception reason, string errorType);

    // The implicit conversion would turn null into an empty value.
    private static ReadOnlyMemory<byte>? MemoryOf(byte[]? bytes) => bytes is null ? default(ReadOnlyMemory<byte>?) : bytes.AsMemory();
}
