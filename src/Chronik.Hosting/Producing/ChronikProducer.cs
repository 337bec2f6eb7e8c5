using Akka.Actor;

namespace Chronik.Hosting;

/// <summary>
/// The key under which the registry finds the actor that writes to a topic. The actor answers each <see cref="Produce{T}"/> with
/// <see cref="Produced"/> once the record is on disk, or with <see cref="Status.Failure"/>. Records from one sender with the same key stay
/// in order.
/// </summary>
/// <typeparam name="T">The type of the values: string, byte[], or a type that is written as JSON.</typeparam>
public sealed class ChronikProducer<T>
    where T : class
{
    private ChronikProducer()
    {
    }

    /// <summary>Creates such an actor without <see cref="ChronikHostingExtensions.WithChronikProducer"/>.</summary>
    /// <param name="topic">The topic.</param>
    public static Props Props(string topic) => Akka.Actor.Props.Create(() => new ProducerActor<T>(topic));
}

/// <summary>Asks a <see cref="ChronikProducer{T}"/> to write a record.</summary>
/// <typeparam name="T">The type of the value.</typeparam>
/// <param name="Key">
/// Records with the same key go to the same partition, which is also the one that Kafka's Java clients choose. Null means any partition.
/// </param>
/// <param name="Value">The record's value. Null deletes the key from a compacted topic.</param>
public sealed record Produce<T>(string? Key, T? Value)
    where T : class;

/// <summary>The answer of a <see cref="ChronikProducer{T}"/>: the record is on disk.</summary>
/// <param name="Partition">The partition of the record.</param>
/// <param name="Offset">The offset of the record.</param>
public sealed record Produced(int Partition, long Offset);
