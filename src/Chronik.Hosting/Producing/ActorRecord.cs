using Akka.Actor;
using Akka.Event;
using Chronik.Client;

namespace Chronik.Hosting;

/// <summary>A record of an actor or a stream, which gets its answer as a message.</summary>
internal abstract class ActorRecord<T>(IProduce<T> request) : PendingRecord, INoSerializationVerificationNeeded
{
    /// <summary>Starts the record's span, and sets <c>Record</c>. Returns why the record cannot be written, or null.</summary>
    public async ValueTask<Exception?> SerializeAsync(string topic, RecordFormat format, Traces traces)
    {
        try
        {
            if (request.Headers.Any(header => header?.Name is null))
                return new InvalidOperationException($"{topic}: a header has no name.");
            long? time = request.Timestamp?.ToUnixTimeMilliseconds();
            if (time < 0) return new InvalidOperationException($"{topic}: the timestamp {request.Timestamp:O} is before 1970.");
            Partition = request.Partition;
            Schedule = Scheduling.Of(request.DeliverAt, request.ScheduleId, request.CancelScheduleId);
            List<RecordHeader> headers = [];
            foreach ((string name, byte[]? bytes) in Begin(traces, request.TraceContext, PairsOf(request.Headers)))
                headers.Add(new(name, bytes));
            byte[]? key = await request.SerializeAsync(format, new(topic, IsKey: true, headers)).ConfigureAwait(false);
            byte[]? value = await request.SerializeAsync(format, new(topic, IsKey: false, headers)).ConfigureAwait(false);
            SetRecord(key, value, PairsOf(headers), time);
            return null;
        }
        catch (Exception e)
        {
            return e;
        }
    }

    /// <param name="answer"><see cref="Produced"/> or <see cref="Status.Failure"/>.</param>
    protected abstract void Answer(object answer);

    protected override void OnWritten(int partition, long offset) => Answer(new Produced(partition, offset));

    protected override void OnFailed(Exception reason, string errorType) => Answer(new Status.Failure(reason));

    protected override Exception ExceptionOf(WriteFailure failure)
    {
        string message = failure.MayBeWritten ? $"{failure.Problem}; the record may be written or not" : failure.Problem;
        return failure.Kind switch
        {
            WriteFailureKind.Refused => new InvalidOperationException(message),
            WriteFailureKind.TimedOut => new TimeoutException(message),
            _ => new IOException(message, failure.Cause),
        };
    }

    private static KeyValuePair<string, byte[]?>[] PairsOf(IReadOnlyList<RecordHeader> headers) =>
        headers.Count == 0 ? [] : [.. headers.Select(PairOf)];

    private static KeyValuePair<string, byte[]?> PairOf(RecordHeader header) =>
        new(header.Name ?? throw new InvalidOperationException("The serializer has added a header without a name."), header.Value);
}

/// <summary>A record that was sent to the producer with Akka's Tell or Ask.</summary>
/// <param name="sender">Null for code outside of actors, where an answer would become a dead letter.</param>
internal sealed class ToldRecord<T>(IProduce<T> request, IActorRef? sender, IActorRef producer, ILoggingAdapter log)
    : ActorRecord<T>(request)
{
    protected override void Answer(object answer)
    {
        if (!sender.IsNobody()) sender!.Tell(answer, producer);
        else if (answer is Status.Failure failure)
            log.Error(failure.Cause, "A record was not written, and its sender does not wait for an answer");
    }
}
