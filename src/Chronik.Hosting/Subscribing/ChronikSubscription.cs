using Akka.Actor;

namespace Chronik.Hosting;

/// <summary>
/// An actor that sends the records of a topic to its parent, one at a time. Each record is a <see cref="Received{T}"/>. The next one comes
/// after the parent has answered with <see cref="Received{T}.Ack"/>.
/// </summary>
/// <remarks>
/// Subscriptions and Kafka clients of the same group share the partitions of a topic. A subscription reads each partition in order, and
/// skips records of aborted transactions. It commits the acknowledged records every second, and when it stops. After a crash, or when a
/// partition moves to another member of the group, the records since the last commit are delivered again. If the parent fails with a
/// record, it gets the record again, after a pause that grows with each failure.
/// </remarks>
public static class ChronikSubscription
{
    /// <summary>Creates the actor. Start it as a child of the actor that receives the records.</summary>
    /// <typeparam name="T">The type of the values: string, byte[], or a type that is read from JSON.</typeparam>
    /// <param name="topic">The topic.</param>
    /// <param name="group">
    /// The consumer group. A new group starts with the oldest record. Give subscriptions different groups if each should get all records.
    /// </param>
    public static Props Props<T>(string topic, string group)
        where T : class => Akka.Actor.Props.Create(() => new SubscriptionActor(topic, group, new MessageFactory<T>(), null, 0));

    /// <summary>
    /// Creates the actor with a dead-letter topic. A record goes there if the parent has failed with it several times, or if it cannot be
    /// read. The subscription then continues with the next record.
    /// </summary>
    /// <typeparam name="T">The type of the values: string, byte[], or a type that is read from JSON.</typeparam>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The consumer group.</param>
    /// <param name="deadLetterTopic">
    /// The dead-letter topic. Its records keep their key and value, and get the headers chronik.topic, chronik.partition,
    /// chronik.offset, chronik.group, chronik.attempts and chronik.error.
    /// </param>
    /// <param name="attempts">How many times the parent may fail with a record, or the deserializer for a temporary cause.</param>
    public static Props Props<T>(string topic, string group, string deadLetterTopic, int attempts = 5)
        where T : class =>
        Akka.Actor.Props.Create(() => new SubscriptionActor(topic, group, new MessageFactory<T>(), deadLetterTopic, attempts));

    /// <summary>Creates an actor that sends <see cref="Received{TKey, T}"/>, which has a typed key.</summary>
    /// <inheritdoc cref="Props{T}(string, string, string, int)" path="/param"/>
    public static Props Props<TKey, T>(string topic, string group, string? deadLetterTopic = null, int attempts = 5)
        where T : class =>
        Akka.Actor.Props.Create(() => new SubscriptionActor(topic, group, new MessageFactory<TKey, T>(), deadLetterTopic, attempts));
}

/// <summary>
/// A record whose value does not have the expected type. The subscription waits until you answer with the record's <see cref="Ack"/>. Store
/// the bytes first if you need them.
/// </summary>
/// <param name="Topic">The topic.</param>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
/// <param name="Value">The bytes of the value.</param>
/// <param name="Reason">Why the value cannot be read.</param>
public sealed record Unreadable(string Topic, int Partition, long Offset, ReadOnlyMemory<byte> Value, string Reason)
{
    /// <inheritdoc cref="Received{T}.Ack"/>
    public Ack Ack => new(Partition, Offset);
}

/// <summary>Tells a subscription that a record was processed.</summary>
/// <param name="Partition">The partition.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record Ack(int Partition, long Offset);
