using System.Threading.Channels;
using Akka;
using Akka.Actor;
using Akka.Streams.Dsl;
using Akka.Util;

namespace Chronik.Hosting;

/// <summary>Reads a topic with Akka.Streams, at least once.</summary>
public static class ChronikSource
{
    /// <summary>
    /// Creates a source that reads as fast as the stream asks. Each run is a member of the group. It commits the acknowledged records every
    /// second, and when it ends. You may acknowledge records in any order.
    /// </summary>
    /// <param name="topic">The topic.</param>
    /// <param name="group">The consumer group. A new group starts with the oldest record.</param>
    /// <param name="maxInFlight">The source waits when this many records lack their own Ack, or that of an earlier record.</param>
    public static Source<Committable<Received<T>>, NotUsed> Create<T>(string topic, string group, int maxInFlight = 1000)
        where T : class => Read<Received<T>>(topic, group, new MessageFactory<T>(), maxInFlight);

    /// <inheritdoc cref="Create{T}"/>
    public static Source<Committable<Received<TKey, T>>, NotUsed> Create<TKey, T>(string topic, string group, int maxInFlight = 1000)
        where T : class => Read<Received<TKey, T>>(topic, group, new MessageFactory<TKey, T>(), maxInFlight);

    private static Source<Committable<TRecord>, NotUsed> Read<TRecord>(string topic, string group, MessageFactory messages, int maxInFlight)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(maxInFlight);
        return Source
            .Setup((materializer, _) =>
                Source.UnfoldResourceAsync(() => StartAsync(materializer.System), run => run.NextAsync(), run => run.CloseAsync()))
            .MapMaterializedValue(_ => NotUsed.Instance);

        Task<Run<Committable<TRecord>>> StartAsync(ActorSystem system)
        {
            IActorCluster.Of(system); // Without a cluster, the stream fails rather than the actor.
            Channel<Committable<TRecord>> pulled = Channel.CreateUnbounded<Committable<TRecord>>();
            Props props = Props.Create(() => new SourceActor<TRecord>(topic, group, messages, maxInFlight, pulled.Writer));
            return Task.FromResult(new Run<Committable<TRecord>>(system.ActorOf(props.WithDeploy(Deploy.Local)), pulled.Reader));
        }
    }

    private sealed class Run<T>(IActorRef actor, ChannelReader<T> pulled)
    {
        public async Task<Option<T>> NextAsync()
        {
            actor.Tell(new Pull());
            if (!await pulled.WaitToReadAsync().ConfigureAwait(false)) return Option<T>.None;
            return await pulled.ReadAsync().ConfigureAwait(false);
        }

        public Task<Done> CloseAsync()
        {
            actor.Tell(new Drain());
            return Task.FromResult(Done.Instance);
        }
    }
}
