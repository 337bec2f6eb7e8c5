using Akka;
using Akka.Actor;
using Akka.Streams.Dsl;

namespace Chronik.Hosting;

/// <summary>Writes to a topic in the middle of a stream.</summary>
public static class ChronikFlow
{
    /// <summary>
    /// Creates a flow that writes a record for each element, and passes the elements on, in order, when their records are on disk. A record
    /// that is not written fails the stream.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="toRecord">Returns the record for an element.</param>
    /// <param name="maxInFlight">The flow takes no further element while it holds this many.</param>
    public static Flow<TIn, (TIn Element, Produced Written), NotUsed> Create<TIn, T>(
        string topic, Func<TIn, Produce<T>> toRecord, int maxInFlight = 1000)
        where T : class => Write<TIn, T>(topic, toRecord, maxInFlight);

    /// <inheritdoc cref="Create{TIn, T}"/>
    public static Flow<TIn, (TIn Element, Produced Written), NotUsed> Create<TIn, TKey, T>(
        string topic, Func<TIn, Produce<TKey, T>> toRecord, int maxInFlight = 1000)
        where T : class => Write<TIn, T>(topic, toRecord, maxInFlight);

    private static Flow<TIn, (TIn, Produced), NotUsed> Write<TIn, T>(string topic, Func<TIn, IProduce<T>> toRecord, int maxInFlight)
        where T : class
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxInFlight);
        return Flow.Setup((materializer, _) => Start(materializer.System)).MapMaterializedValue(_ => NotUsed.Instance);

        Flow<TIn, (TIn, Produced), Task> Start(ActorSystem system)
        {
            IActorCluster.Of(system); // Without a cluster, the stream fails rather than the actor.
            IActorRef producer = system.ActorOf(ChronikProducer<T>.Props(topic));
            return Flow.Create<TIn>()
                .SelectAsync(maxInFlight, element => WriteAsync(producer, element))
                .WatchTermination((_, ended) => ended.ContinueWith(_ => producer.Tell(PoisonPill.Instance), TaskScheduler.Default));
        }

        // The producer has its own time limit.
        async Task<(TIn, Produced)> WriteAsync(IActorRef producer, TIn element) =>
            (element, await producer.Ask<Produced>(toRecord(element), Timeout.InfiniteTimeSpan).ConfigureAwait(false));
    }
}
