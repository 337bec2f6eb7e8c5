using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Chronik.Benchmarks;

/// <summary>Persists the events in groups, each after the last is confirmed.</summary>
internal sealed class Write(int events, int together = 1, string? tag = null)
    : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
{
    public int Left { get; set; } = events;

    public int Together => together;

    public object Event { get; } = tag is null ? Writer.Event : new Tagged(Writer.Event, [tag]);

    public Task SendTo(IActorRef writer)
    {
        writer.Tell(this);
        return Task;
    }
}

/// <summary>Reports through tasks, because an Ask would add a temporary actor and a timer to each measurement.</summary>
internal sealed class Writer(string id, int expected, TaskCompletionSource<IActorRef> recovered) : UntypedPersistentActor
{
    public static readonly byte[] Event = new byte[100];

    private int _replayed;
    private Write? _write;

    public override string PersistenceId => id;

    protected override void OnRecover(object message)
    {
        if (message is not RecoveryCompleted) _replayed++;
        else if (_replayed == expected) recovered.SetResult(Self);
        else recovered.SetException(new InvalidDataException($"{id} has recovered {_replayed} of {expected} events."));
    }

    protected override void OnCommand(object message)
    {
        Write write = _write = (Write)message;
        int pending = Math.Min(write.Left, write.Together);
        if (pending == 1) Persist(write.Event, Confirm);
        else PersistAll(Enumerable.Repeat(write.Event, pending), Confirm);

        void Confirm(object _)
        {
            if (--write.Left == 0) write.SetResult();
            else if (--pending == 0) Self.Tell(write);
        }
    }

    protected override void OnRecoveryFailure(Exception reason, object? message = null) => recovered.TrySetException(reason);

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) => _write!.TrySetException(cause);

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) => _write!.TrySetException(cause);
}

internal static class Writers
{
    /// <summary>Starts an actor, and waits until it has recovered that many events.</summary>
    public static Task<IActorRef> OpenAsync(ActorSystem system, string id, int events)
    {
        TaskCompletionSource<IActorRef> recovered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create<Writer>(id, events, recovered));
        return recovered.Task;
    }
}
