using Akka.Actor;

namespace Chronik.Hosting;

/// <summary>
/// An actor that reads a topic as a queue, in a share group. It sends each record to its parent as a <see cref="Received{T}"/>. The parent
/// answers with the record's Ack, Retry or Reject. A record that cannot be deserialized is rejected and logged.
/// </summary>
public static class ChronikShareSubscription
{
    /// <summary>Creates the actor. Start it as a child of the actor that receives the records.</summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The share group. A new group skips existing records, unless its share.auto.offset.reset says otherwise.</param>
    /// <param name="maxRecords">How many records the parent gets from each broker at once. More come when it has answered them all.</param>
    public static Props Props<T>(string topic, string group, int maxRecords = 1)
        where T : class => Create(topic, group, new MessageFactory<T>(), maxRecords);

    /// <summary>Creates an actor that sends <see cref="Received{TKey, T}"/>, which has a typed key.</summary>
    /// <inheritdoc cref="Props{T}" path="/param"/>
    public static Props Props<TKey, T>(string topic, string group, int maxRecords = 1)
        where T : class => Create(topic, group, new MessageFactory<TKey, T>(), maxRecords);

    private static Props Create(string topic, string group, MessageFactory messages, int maxRecords)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxRecords);
        return Akka.Actor.Props.Create(() => new ShareActor(topic, group, messages, maxRecords));
    }
}

/// <summary>Tells a <see cref="ChronikShareSubscription"/> that a record shall be delivered again, to any member.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record RetryRecord(int Partition, long Offset);

/// <summary>Tells a <see cref="ChronikShareSubscription"/> that a record cannot be processed.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record RejectRecord(int Partition, long Offset);
