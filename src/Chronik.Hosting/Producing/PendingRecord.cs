using System.Diagnostics;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Chronik.Client;
using Chronik.Protocol.RecordBatches;

namespace Chronik.Hosting;

/// <summary>A record in a producer, from its arrival to its answer.</summary>
internal abstract class PendingRecord<T>(IProduce<T> request) : INoSerializationVerificationNeeded
{
    private Activity? _span;

    public IProduce<T> Request => request;

    public long ArrivedAt { get; } = Stopwatch.GetTimestamp();

    /// <summary>Set by <see cref="SerializeAsync"/>.</summary>
    public NewRecord Record { get; private set; }

    /// <summary>Starts the record's span, and sets <c>Record</c>. Returns why the record cannot be written, or null.</summary>
    public async ValueTask<Exception?> SerializeAsync(string topic, RecordFormat format, Traces traces)
    {
        try
        {
            if (request.Headers.Any(header => header?.Name is null))
                return new InvalidOperationException($"{topic}: a header has no name.");
            long? time = request.Timestamp?.ToUnixTimeMilliseconds();
            if (time < 0) return new InvalidOperationException($"{topic}: the timestamp {request.Timestamp:O} is before 1970.");
            List<RecordHeader> headers = [.. Scheduling.HeadersOf(request)];
            _span = traces.StartSend(request.TraceContext, request.Partition, headers);
            byte[]? key = await request.SerializeAsync(format, new(topic, IsKey: true, headers)).ConfigureAwait(false);
            byte[]? value = await request.SerializeAsync(format, new(topic, IsKey: false, headers)).ConfigureAwait(false);
            if (value is null) Traces.SetTombstone(_span);
            Record = new(MemoryOf(key), MemoryOf(value), headers.Count == 0 ? [] : [.. headers.Select(PairOf)], time);
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <summary>Null for any partition.</summary>
    public int? ChoosePartition(ChronikProducerOptions options, int count)
    {
        if (request.Partition is { } chosen) return chosen;
        if (Record.Key is { } key && options.PartitionOf(key.Span, count) is { } hashed) return hashed;

        // A schedule id is always hashed with the same partitioner. So a cancellation reaches the partition of the scheduled record, even
        // if the two producers have different options.
        string? id = request.ScheduleId ?? request.CancelScheduleId;
        return id is null ? null : Partitioner.PartitionOf(Encoding.UTF8.GetBytes(id), count);
    }

    public void Confirm(Produced written)
    {
        Traces.SetPosition(_span, written.Partition, written.Offset);
        Traces.EndSpan(_span);
        Answer(written);
    }

    /// <param name="errorType">The name of the broker's error, for the span; null if there is none.</param>
    public void Fail(Exception reason, string? errorType = null)
    {
        Traces.EndSpan(_span, errorType is null ? SpanError.Of(reason) : new SpanError(errorType, reason.Message));
        Answer(new Status.Failure(reason));
    }

    /// <param name="answer"><see cref="Produced"/> or <see cref="Status.Failure"/>.</param>
    protected abstract void Answer(object answer);

    private static KeyValuePair<string, byte[]?> PairOf(RecordHeader header) =>
        new(header.Name ?? throw new InvalidOperationException("The serializer has added a header without a name."), header.Value);

    // The implicit conversion would turn null into an empty value.
    private static ReadOnlyMemory<byte>? MemoryOf(byte[]? bytes) => bytes is null ? default(ReadOnlyMemory<byte>?) : bytes.AsMemory();
}

/// <summary>A record that was sent to the producer with Akka's Tell or Ask.</summary>
/// <param name="sender">Null for code outside of actors, where an answer would become a dead letter.</param>
internal sealed class ToldRecord<T>(IProduce<T> request, IActorRef? sender, ILoggingAdapter log) : PendingRecord<T>(request)
{
    protected override void Answer(object answer)
    {
        if (!sender.IsNobody()) sender.Tell(answer);
        else if (answer is Status.Failure failure)
            log.Error(failure.Cause, "A record was not written, and its sender does not wait for an answer");
    }
}
