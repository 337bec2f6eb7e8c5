using Chronik.Model;

namespace Chronik.Replication;

/// <summary>A task for later, when <see cref="SnapshotEndpoint.TaskDue"/> is called with it.</summary>
internal enum SnapshotTask
{
    Begin, // A sender's turn has come.
    Continue, // Continue after a wait for time or room.
    CheckTimeout, // Check whether the other end still answers.
}

/// <summary>One end of a transfer, beside its replica, because checking a whole log takes long. One call at a time.</summary>
internal abstract class SnapshotEndpoint : IDisposable
{
    public abstract void Start();

    /// <summary>Handles a message of the other end, or an input of the own replica. Takes over its reference.</summary>
    public abstract void Take(ISnapshotInput input);

    public abstract void TaskDue(SnapshotTask task);

    /// <summary>Releases everything. No other call may follow.</summary>
    public abstract void Dispose();
}

internal interface ISnapshotEffects
{
    /// <summary>Kafka's limit on how fast this replica is filled; null if there is none. It may change at any time.</summary>
    RateLimit? Throttle { get; }

    bool HasStore => false;

    /// <summary>Reads an object of the partition. Answered with <see cref="StoredBatches"/>.</summary>
    void ReadStored(RemoteRange range)
    {
    }

    /// <summary>Sends a message to the other end, and retains its payload while it waits. False if the message was dropped.</summary>
    bool Send(NodeId to, SnapshotMessage message);

    void Tell(ISnapshotEvent what);

    /// <summary>Calls <see cref="SnapshotEndpoint.TaskDue"/> later, once per task: a new call replaces the earlier time.</summary>
    void Schedule(SnapshotTask task, TimeSpan delay);

    /// <summary>Soon calls <see cref="SnapshotEndpoint.TaskDue"/> with <see cref="SnapshotTask.Begin"/>. Thread-safe.</summary>
    void HasTurn();

    /// <summary>Ends the transfer: the endpoint gets no more inputs, and is disposed.</summary>
    void End();

    void Log(string line);

    void Warn(string line, Exception? cause = null);
}

/// <summary>An input for one end of a transfer, from the other end or from its own replica.</summary>
internal interface ISnapshotInput
{
}

/// <summary>An event for a replica, from one end of a transfer.</summary>
internal interface ISnapshotEvent
{
    /// <summary>Releases the payload if no replica takes the event.</summary>
    void Release()
    {
    }
}
